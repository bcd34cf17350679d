package controlplane

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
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

// Defragment returns the space of etcd's compacted revisions to the file system. etcd pauses meanwhile, and needs
// enough free space for a second copy of its data.
func (c *ControlPlane) Defragment(ctx context.Context) error {
	authority, _, err := readPair(c.pkiDir, authorityEtcd)
	if err != nil {
		return err
	}
	certificate, err := tls.LoadX509KeyPair(certFile(c.pkiDir, certEtcdClient), keyFile(c.pkiDir, certEtcdClient))
	if err != nil {
		return err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{certificate}}
	config.RootCAs.AddCert(authority)
	url := "https://127.0.0.1:" + strconv.Itoa(c.options.EtcdPort) + "/v3/maintenance/defragment"
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, strings.NewReader("{}"))
	if err != nil {
		return err
	}
	client := http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return fmt.Errorf("defragment etcd: %w", err)
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		message, _ := io.ReadAll(response.Body) // the status alone is enough if this fails
		return fmt.Errorf("defragment etcd: %s: %s", response.Status, message)
	}
	return nil
}
