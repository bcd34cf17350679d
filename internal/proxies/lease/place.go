package lease

import "context"

// Place stores the lease journal and elects the leader, which is the journal's only writer. The storage is a file,
// or a database that several replicas share.
type Place interface {
	// Lead blocks until this process is the leader, or ctx is done. It fails if the storage is not writable. It may
	// also return an error only to report why it is still waiting, for example because another process has locked
	// the file. The caller should log that error and call Lead again.
	Lead(ctx context.Context) (Journal, error)
	// Leader returns the leader's URL, or "" if no leader is known. It is safe for concurrent use.
	Leader() string
}
