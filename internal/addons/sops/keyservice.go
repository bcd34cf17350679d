package sops

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"
	"k8s.io/apimachinery/pkg/util/cache"

	"example.com/fairlead/internal/pkg/text"
)

// This file, with keyservice_*.go, is a client for `sops keyservice`, which decrypts the data keys of SOPS files with
// cloud KMS, Vault, PGP and age keys.

const (
	// requestTimeout limits the wait for one key, so that a provider that hangs leaves time to try the next.
	requestTimeout = 20 * time.Second
	// cacheTTL is how long a data key is reused. One render decrypts each file several times, and providers charge
	// for each request. It is also the longest that a revoked key keeps working.
	cacheTTL   = 10 * time.Minute
	cachedKeys = 4096
	maxReason  = 400
)

// ServiceClient is safe for concurrent use. It holds no connection between requests.
type ServiceClient struct {
	network, address string
	dataKeys         *cache.LRUExpireCache
}

// NewServiceClient returns a client for an address in the syntax of sops: unix:///path or tcp://host:port. The protocol has no
// encryption, so the host must be a loopback address.
func NewServiceClient(address string) (*ServiceClient, error) {
	c := &ServiceClient{dataKeys: cache.NewLRUExpireCache(cachedKeys)}
	u, err := url.Parse(address)
	switch {
	case err == nil && u.Scheme == "unix" && u.Host == "" && u.Path != "":
		c.network, c.address = u.Scheme, u.Path
	case err != nil || u.Scheme != "tcp" || u.Port() == "":
		return nil, errors.New("write unix:///path/to/socket or tcp://127.0.0.1:port")
	case u.Hostname() != "localhost" && !net.ParseIP(u.Hostname()).IsLoopback():
		return nil, fmt.Errorf("%s is not a loopback address, and the protocol sends keys unencrypted; use a Unix socket or a tunnel", u.Hostname())
	default:
		c.network, c.address = u.Scheme, u.Host
	}
	return c, nil
}

// Decrypt returns the secret that each of the keys wraps, using the first key that works. The error gives the
// service's reason for every key.
func (c *ServiceClient) Decrypt(ctx context.Context, keys []MasterKey) ([]byte, error) {
	requests := make([][]byte, len(keys))
	for i, key := range keys {
		requests[i] = key.request()
		if cached, ok := c.dataKeys.Get(sha256.Sum256(requests[i])); ok {
			return cached.([]byte), nil
		}
	}
	conn, err := grpc.NewClient("passthrough:///localhost", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithContextDialer(c.dial))
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	var reasons []string
	for i, key := range keys {
		plain, err := decrypt(ctx, conn, requests[i])
		if err == nil {
			c.dataKeys.Add(sha256.Sum256(requests[i]), plain, cacheTTL)
			return plain, nil
		}
		reason := text.Middle(strings.Join(strings.Fields(status.Convert(err).Message()), " "), maxReason)
		if conn.GetState() != connectivity.Ready {
			return nil, fmt.Errorf("the key service at %s is unavailable: %s", c.address, reason)
		}
		reasons = append(reasons, fmt.Sprintf("%s: %s", key, reason))
	}
	return nil, fmt.Errorf("the key service cannot decrypt with %s", strings.Join(reasons, "; nor with "))
}

func (c *ServiceClient) dial(ctx context.Context, _ string) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, c.network, c.address)
}

// decrypt sends an encoded DecryptRequest. The messages travel as the unknown fields of an empty message, which
// saves generated code.
func decrypt(ctx context.Context, conn *grpc.ClientConn, encoded []byte) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var request, response emptypb.Empty
	request.ProtoReflect().SetUnknown(encoded)
	if err := conn.Invoke(ctx, "/KeyService/Decrypt", &request, &response); err != nil {
		return nil, err
	}
	return plaintextOf(response.ProtoReflect().GetUnknown())
}
