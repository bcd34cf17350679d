package localserver

import "errors"

// The files through which a server and `fairlead restore` inform each other.
const (
	// GeneratedFile is a JSON object with the modification time of each file that the first start created. A restore
	// may replace such a file until it changes.
	GeneratedFile = "generated.json"
	// ReceiversFile holds the default of --notify. A restore writes it.
	ReceiversFile = "receivers"
)

// The reasons for which a server's periodic backup is not written, so that it displaces no better one.
var (
	ErrEmpty     = errors.New("the installation has no pools, proxies or add-ons")
	ErrRestoring = errors.New("a restore is unfinished; if it was interrupted, run it again")
)
