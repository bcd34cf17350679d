package server

import (
	"context"
	"errors"

	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/proxies/lease"
	"example.com/fairlead/internal/proxies/secrets"
)

// errGone means that the proxy was deleted after the lease was granted.
var errGone = errors.New("the proxy was deleted")

// readCredentials returns the credentials for each lease. If a Secret is unusable, it excludes all proxies that
// share the Secret from leasing, so that a broken pool is not tried one proxy at a time.
func (s *server) readCredentials(ctx context.Context, e *lease.Engine, leases []lease.Lease) ([]*secrets.Credentials, error) {
	all := make([]*secrets.Credentials, len(leases))
	for i, l := range leases {
		p := s.fleet.Get(l.Proxy.UID)
		if p == nil {
			return nil, errGone
		}
		c, err := secrets.ForInstance(ctx, s.Secrets, p)
		if err == nil && credentialsCurrent(p, c) {
			all[i] = c
			continue
		}
		uids := []string{l.Proxy.UID}
		if err == nil {
			err = errRotated
		} else {
			uids = s.fleet.sharingSecret(p)
		}
		credErr := &credentialsError{l.Proxy.Key, err}
		if !credErr.transient() {
			s.Log.WarnContext(ctx, "skipping a proxy with unusable credentials", "error", credErr, "requestID", httpapi.RequestID(ctx))
			s.skipped.add(p, credErr)
			e.SetAside(uids, skipDuration)
		}
		return nil, credErr
	}
	return all, nil
}
