package controlplane

import (
	"context"
	"time"
)

// RenewCertificates reissues the certificates that expire soon or are not valid yet, as after a change of the clock.
// If there were any, it rewrites adminKubeconfig and restarts the servers, whose group must be supervised. Config
// needs no update, because it refers to the certificate files. It must not be called concurrently, or with a node.
func (c *ControlPlane) RenewCertificates(ctx context.Context, adminKubeconfig string) error {
	issued, err := ensurePKI(c.pkiDir, c.options, time.Now())
	// A renewal that fails halfway, as on a full disk, must be completed by a later call.
	c.renewing = c.renewing || issued
	if err != nil || !c.renewing {
		return err
	}
	if _, err := c.IdentityFile(ControllerManager); err != nil {
		return err
	}
	if err := c.WriteKubeconfig(adminKubeconfig, Admin); err != nil {
		return err
	}
	c.renewing = false
	// The servers reload some of these files but not all, and an open connection retains its old certificate.
	return c.group.Restart(ctx, "its certificates were renewed", programEtcd, programAPIServer, programControllerManager)
}
