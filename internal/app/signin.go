package app

import (
	"os"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/signin"
)

// openTokens returns the API's credentials: bearer tokens and, if configured, single sign-on sessions.
func (p *runner) openTokens() (*server.Tokens, error) {
	tokens, err := server.OpenTokensWithDiscovery(p.api.tokensFile, os.Getenv(server.DiscoveryTokenEnv), p.log, clock.RealClock{})
	if err != nil {
		return nil, err
	}
	p.console.signIn, err = p.console.oidc.Open(&signin.States{Client: p.live, Namespace: p.addons.system}, time.Now)
	if p.console.signIn == nil {
		return tokens, err
	}
	return server.WithSessions(tokens, p.console.signIn), nil
}
