package trafficapi

import (
	"slices"
	"sync"
	"time"

	apiclient "example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/access"
	"example.com/fairlead/internal/pkg/recent"
)

const (
	// maxMoves applies to each host and namespace, so that one team's moves do not displace another's.
	maxMoves     = 20
	maxMoveHosts = 250
)

// Moves holds the latest session moves of each host. It is safe for concurrent use.
type Moves struct {
	mu sync.Mutex
	// byHost lists the newest move first.
	byHost recent.Map[string, []apiclient.SessionMove]
}

// Add records a move that a request for host caused.
func (m *Moves) Add(host string, move apiclient.SessionMove) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.byHost.Limit = maxMoveHosts
	moves, _ := m.byHost.Get(host)
	inNamespace := 0
	m.byHost.Set(host, slices.DeleteFunc(slices.Insert(moves, 0, move), func(other apiclient.SessionMove) bool {
		if access.NamespaceOf(other.To) != access.NamespaceOf(move.To) {
			return false
		}
		inNamespace++
		return inNamespace > maxMoves
	}))
}

// list returns a host's moves to the proxies of some namespaces.
func (m *Moves) list(host string, since time.Time, namespaces access.Namespaces) (visible []apiclient.SessionMove) {
	m.mu.Lock()
	defer m.mu.Unlock()
	moves, _ := m.byHost.Get(host)
	for _, move := range moves {
		if !namespaces.HasKey(move.From) {
			move.From = ""
		}
		if namespaces.HasKey(move.To) && !move.Time.Before(since) {
			visible = append(visible, move)
		}
	}
	return visible
}
