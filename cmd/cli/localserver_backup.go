package cli

import "errors"

// The files through which a server and `fairlead restore` inform each other.
const (
	// GeneratedFile is a JSON object with the modification time of each file that the first start created. A restore
	// may replace such a file until it changes.
	GeneratedFile = "generated.json"
	// ReceiversFile holds the default of --notify. A restore writes it.
	ReceiversFile = "receivers"
	// EmptiedPrefix begins the name of the last backup that had objects, once the owner has deleted them all.
	EmptiedPrefix = "before-emptied-"
)

// The reasons for which a server's periodic backup is not written, so that it displaces no better one.
var (
	ErrStateEmpty = errors.New("nothing has been configured yet")
	ErrStateLost  = errors.New("the installation is empty, but the latest backup has the objects of an earlier one")
	ErrRestoring  = errors.New("a restore is unfinished; if it was interrupted, run it again")
)
