package lease

import "context"

// Place is the store that holds a journal and elects its writer: a file, or a database that several replicas
// share.
type Place interface {
	// Lead blocks until this process is the journal's only writer, or ctx is done. It fails if the storage is not
	// writable. It may also interrupt the wait with an error, so that the caller can log the cause, such as a
	// locked file. Call Lead again to continue waiting.
	Lead(ctx context.Context) (Journal, error)
	// Leader returns the leader's URL, or "" if no leader is known. It is safe for concurrent use.
	Leader() string
}
