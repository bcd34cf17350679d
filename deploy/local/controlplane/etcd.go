package controlplane

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"example.com/fairlead/deploy/local/child"
	"example.com/fairlead/internal/pkg/ports"
)

// copyPageSize is the number of keys that CopyEtcd reads at once. A value can have 1.5 MiB.
const copyPageSize = 50

// EtcdData is a data directory, and an etcd executable that can open it.
type EtcdData struct{ Dir, Program string }

// Defragment returns the space of etcd's compacted revisions to the file system. etcd pauses meanwhile, and needs
// enough free space for a second copy of its data.
func (c *ControlPlane) Defragment(ctx context.Context) error {
	return c.callEtcd(ctx, "maintenance/defragment", keyValue{})
}

// checkEtcd reads a key, which works even if etcd is out of space.
func (c *ControlPlane) checkEtcd(ctx context.Context) error {
	return c.callEtcd(ctx, "kv/range", keyValue{Key: []byte{0}})
}

// callEtcd makes one call on a new connection, and discards the response.
func (c *ControlPlane) callEtcd(ctx context.Context, method string, in keyValue) error {
	etcd, err := c.etcdClient()
	if err != nil {
		return err
	}
	defer etcd.http.CloseIdleConnections()

	return etcd.call(ctx, method, in, &struct{}{})
}

// CopyEtcd runs two etcd servers, and copies the keys from one to the other, which must be empty. Unlike an upgrade in
// place, this works across any number of minor versions. Resource versions start again, and keys that expire, which
// are Kubernetes Events, are left out. The copy is not synced to disk. No server may be running on stateDir.
func CopyEtcd(ctx context.Context, stateDir string, from, to EtcdData) (err error) {
	if err := ensurePKI(filepath.Join(stateDir, "pki"), Options{}.withDefaults()); err != nil {
		return err
	}
	group, err := child.NewGroup(stateDir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, group.Stop(context.WithoutCancel(ctx))) }()
	free, err := ports.Reserve(2)
	if err != nil {
		return err
	}
	defer free.Release()
	source, err := startEtcd(ctx, group, "etcd-old", from, Options{Dir: stateDir, EtcdPort: free.Ports[0], Fsync: true})
	if err != nil {
		return err
	}
	defer source.http.CloseIdleConnections()
	target, err := startEtcd(ctx, group, "etcd-new", to, Options{Dir: stateDir, EtcdPort: free.Ports[1]})
	if err != nil {
		return err
	}
	defer target.http.CloseIdleConnections()
	return copyKeys(ctx, source, target)
}

// startEtcd runs etcd without an API server, and waits until it responds.
func startEtcd(ctx context.Context, group *child.Group, name string, data EtcdData, o Options) (*etcdClient, error) {
	c := &ControlPlane{options: o.withDefaults(), pkiDir: filepath.Join(o.Dir, "pki")}
	etcd, err := c.etcdClient()
	if err != nil {
		return nil, err
	}
	if _, err := group.Start(child.Spec{Name: name, Command: append([]string{data.Program}, c.etcdFlags(data.Dir)...)}); err != nil {
		return nil, err
	}
	err = wait.PollUntilContextTimeout(ctx, pollEvery, startTimeout, true, func(ctx context.Context) (bool, error) {
		return etcd.call(ctx, "kv/range", keyValue{Key: []byte{0}}, &struct{}{}) == nil, group.Err()
	})
	if err != nil {
		return nil, fmt.Errorf("wait for %s (logs: %s): %w", name, filepath.Join(o.Dir, "log"), err)
	}
	return etcd, nil
}

// keyValue and rangeRequest are messages of etcd's JSON API.
type keyValue struct {
	Key   []byte `json:"key,omitempty"`
	Value []byte `json:"value,omitempty"`
	Lease int64  `json:"lease,omitempty,string"`
}

type rangeRequest struct {
	Key []byte `json:"key"`
	// End is a zero byte for all keys from Key on.
	End   []byte `json:"range_end"`
	Limit int    `json:"limit"`
}

func copyKeys(ctx context.Context, source, target *etcdClient) error {
	request := rangeRequest{Key: []byte{0}, End: []byte{0}, Limit: copyPageSize}
	for {
		var page struct {
			KVs  []keyValue `json:"kvs"`
			More bool       `json:"more"`
		}
		if err := source.call(ctx, "kv/range", request, &page); err != nil {
			return err
		}
		for _, kv := range page.KVs {
			request.Key = append(bytes.Clone(kv.Key), 0)
			// compact_rev_key holds a revision of the source, which the API server would try to compact.
			if kv.Lease != 0 || string(kv.Key) == "compact_rev_key" {
				continue
			}
			if err := target.call(ctx, "kv/put", kv, &struct{}{}); err != nil {
				return fmt.Errorf("copy %s: %w", kv.Key, err)
			}
		}
		if !page.More {
			return nil
		}
	}
}

// etcdClient calls etcd's JSON API, which every version from 3.4 on serves.
type etcdClient struct {
	url  string
	http *http.Client
}

func (c *ControlPlane) etcdClient() (*etcdClient, error) {
	config, err := rest.TLSConfigFor(&rest.Config{TLSClientConfig: rest.TLSClientConfig{
		CAFile: certFile(c.pkiDir, authorityEtcd), CertFile: certFile(c.pkiDir, certEtcdClient), KeyFile: keyFile(c.pkiDir, certEtcdClient),
	}})
	if err != nil {
		return nil, fmt.Errorf("load the certificates for etcd: %w", err)
	}
	return &etcdClient{
		url:  "https://127.0.0.1:" + strconv.Itoa(c.options.EtcdPort) + "/v3/",
		http: &http.Client{Transport: &http.Transport{TLSClientConfig: config}},
	}, nil
}

func (e *etcdClient) call(ctx context.Context, method string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, e.url+method, bytes.NewReader(body))
	if err != nil {
		return err
	}
	response, err := e.http.Do(request)
	if err != nil {
		return err
	}
	body, err = io.ReadAll(response.Body)
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return fmt.Errorf("call %s of etcd: %w", method, err)
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("call %s of etcd: %s: %s", method, response.Status, body)
	}
	return json.Unmarshal(body, out)
}
