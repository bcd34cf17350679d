package lease

import "context"

// Kind is the record type of a Change.
type Kind byte

// Change sets or deletes one record of an Engine's state. It carries the full value, not a delta, so replaying
// a sequence of changes is idempotent.
type Change struct {
	Kind Kind
	// Key is unique within the Kind and at most 1 KiB long.
	Key string
	// Value is nil for a deletion.
	Value []byte
}

// Journal stores an Engine's state. Load, Commit and Close are called by one goroutine at a time.
type Journal interface {
	UsageJournal

	// Load passes every stored record to the callback, in any order. The callback may retain the bytes of a
	// Change.
	Load(ctx context.Context, each func(Change) error) error
	// Commit applies changes atomically and in order. They are durable when it returns nil. After an error the
	// outcome is unknown, and the Journal can only be closed.
	Commit(ctx context.Context, changes []Change) error
	// Held checks that this process is still the journal's only writer. It returns an error if another process
	// may have committed changes, because the Engine's in-memory state would then be stale. Held must be safe to
	// call concurrently, including during Commit and during or after Close.
	Held() error
	// Close releases the journal to the next leader.
	Close() error
}

// UsageJournal is the part of a Journal that stores the API's usage totals. Journal.Load does
// not return these records, so an older version can still open the journal. Their Kind is ignored. The methods may
// be called concurrently with those of Journal, and fail after Close.
type UsageJournal interface {
	// LoadUsage and CommitUsage behave like Journal.Load and Journal.Commit.
	LoadUsage(ctx context.Context, each func(Change) error) error
	CommitUsage(ctx context.Context, changes []Change) error
}

// UsageJournal returns the part of the engine's journal that stores usage.
func (e *Engine) UsageJournal() UsageJournal { return e.journal }
