//go:build verify

package e2e

import (
	"encoding/json"
	"net/http"
	"strings"

	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// leaseState is journal content that must survive a restart. The stack must have one proxy.
type leaseState struct{ held, released string }

// createLeaseState releases one lease, holds an exclusive one, and starts a cooldown.
func (s *stack) createLeaseState(proxy string) leaseState {
	s.t.Helper()
	var state leaseState
	state.released, _ = s.acquire(`{"ttlSeconds":600}`)
	s.release(state.released)
	state.held, _ = s.acquire(`{"ttlSeconds":600,"exclusive":true}`)
	if code, body := s.request(http.MethodPost, "/v1/proxies/default/"+proxy+"/cooldowns", `{"target":"cooling.test","seconds":3600}`); code != http.StatusCreated {
		s.t.Fatalf("create a cooldown: %d %s", code, body)
	}
	return state
}

// checkLeaseState verifies the state and releases the held lease.
func (s *stack) checkLeaseState(state leaseState) {
	s.t.Helper()
	s.wantNoMatch(`{}`, noMatch{AtCapacity: 1})
	if _, list := s.request(http.MethodGet, "/v1/leases", ""); !strings.Contains(string(list), state.held) || strings.Contains(string(list), state.released) {
		s.t.Errorf("leases are %s, want %+v", list, state)
	}
	if code, body := s.request(http.MethodPost, "/v1/leases/"+state.held+"/renew", `{}`); code != http.StatusOK {
		s.t.Errorf("renew: %d %s", code, body)
	}
	s.release(state.held)
	s.wantNoMatch(`{"target":"cooling.test"}`, noMatch{InCooldown: 1})
}

type noMatch struct{ AtCapacity, InCooldown int }

// wantNoMatch waits for the API to refuse a lease for the given reason. A grant fails the test.
func (s *stack) wantNoMatch(request string, want noMatch) {
	s.t.Helper()
	eventually.Sees(s.t, "no_match for "+request, apiCacheTimeout, func() (bool, string) {
		code, body := s.request(http.MethodPost, "/v1/leases", request)
		if code == http.StatusCreated {
			s.t.Fatalf("%s was granted: %s", request, body)
		}
		var got noMatch
		return json.Unmarshal(body, &got) == nil && got == want, string(body)
	})
}
