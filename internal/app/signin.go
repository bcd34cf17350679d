package app

import (
	"os"
	"time"

	"k8s.io/utils/clock"

	"example.com/fairlead/api/server"
	"example.com/fairlead/internal/signin"
)

// openTokens returns the API's credentials: bearer tokens and, if configured, single sign-on sessions.
func (r *runner) openTokens() (*server.Tokens, error) {
	tokens, err := server.OpenTokensWithDiscovery(r.api.tokensFile, os.Getenv(server.DiscoveryTokenEnv), r.log, clock.RealClock{})
	if err != nil {
		return nil, err
	}
	r.console.signIn, err = r.console.oidc.Open(&signin.States{Client: r.live, Namespace: r.addons.system}, time.Now)
	if r.console.signIn == nil {
		return tokens, err
	}
	return server.WithSessions(tokens, r.console.signIn), nil
}
