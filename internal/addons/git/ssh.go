package git

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"time"

	"github.com/go-git/go-git/v5/plumbing/format/pktline"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/transport"
	gitssh "github.com/go-git/go-git/v5/plumbing/transport/ssh"
	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"example.com/fairlead/internal/pkg/fetch"
	"example.com/fairlead/internal/pkg/text"
)

// connectSSH starts a git service over SSH. It does not use go-git's SSH transport, whose handshake cannot be
// canceled or timed out, and which reads the process's ~/.ssh/config.
func (r *Reader) connectSSH(ctx context.Context, at location, service string) (*session, error) {
	address := net.JoinHostPort(at.url.Hostname(), cmp.Or(at.url.Port(), "22"))
	config, err := r.sshConfig(at, address)
	if err != nil {
		return nil, err
	}
	conn, err := (&net.Dialer{Timeout: r.Silence}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	ctx, hangUp := context.WithCancel(ctx)
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	c, channels, requests, err := ssh.NewClientConn(idleConn{conn, r.Silence}, address, config)
	if err != nil {
		hangUp()
		return nil, handshakeError(err, address)
	}
	command := service + " " + text.ShellQuoted(at.sshPath)
	s, refs, err := startService(ssh.NewClient(c, channels, requests), command)
	if err != nil {
		hangUp()
		return nil, err
	}
	return &session{refs: refs, upload: s.upload, receive: s.receive, close: func() {
		_, _ = s.in.Write(pktline.FlushPkt) // if no request was sent, this tells the remote git to exit cleanly
		hangUp()
	}}, nil
}

func (r *Reader) sshConfig(at location, address string) (*ssh.ClientConfig, error) {
	a := at.access
	if a.identity == "" || a.knownHosts == "" {
		return nil, fetch.Permanent("SSH needs a credentialsSecretRef with the keys identity and known_hosts")
	}
	signer, err := ssh.ParsePrivateKey([]byte(a.identity))
	if encrypted := new(ssh.PassphraseMissingError); errors.As(err, &encrypted) {
		signer, err = ssh.ParsePrivateKeyWithPassphrase([]byte(a.identity), []byte(a.basic.Password))
	}
	if err != nil {
		return nil, fetch.Permanent("parse identity (a passphrase goes in the key password): %w", err)
	}
	if err := r.cleanOnce(); err != nil {
		return nil, err
	}
	// The known_hosts parser accepts only file names, so write a temporary file.
	file, err := os.CreateTemp(r.Dir, "known_hosts-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	_, err = file.WriteString(a.knownHosts)
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	hosts, err := gitssh.NewKnownHostsDb(file.Name())
	if err != nil {
		return nil, fetch.Permanent("%s", strings.ReplaceAll(err.Error(), file.Name(), "known_hosts"))
	}
	return &ssh.ClientConfig{
		User: cmp.Or(at.url.User.Username(), "git"), Auth: []ssh.AuthMethod{ssh.PublicKeys(signer)},
		HostKeyCallback: hosts.HostKeyCallback(), HostKeyAlgorithms: hosts.HostKeyAlgorithms(address),
	}, nil
}

func handshakeError(err error, address string) error {
	var key *knownhosts.KeyError
	switch {
	case errors.As(err, &key) && len(key.Want) == 0:
		return fetch.Permanent("known_hosts has no entry for %s; add one with ssh-keyscan", knownhosts.Normalize(address))
	case errors.As(err, &key):
		return fetch.Permanent("the host key of %s does not match known_hosts", address)
	case strings.Contains(err.Error(), "unable to authenticate"):
		return transport.ErrAuthorizationFailed
	}
	return err
}

// idleConn fails a read after the peer has sent nothing for the timeout.
type idleConn struct {
	net.Conn
	timeout time.Duration
}

func (c idleConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.timeout)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

// stream is the standard input and output of a remote git service.
type stream struct {
	in  io.WriteCloser
	out io.Reader
}

func startService(client *ssh.Client, command string) (stream, *packp.AdvRefs, error) {
	remote, err := client.NewSession()
	if err != nil {
		return stream{}, nil, err
	}
	var stderr serverMessages
	remote.Stderr = &stderr
	in, inErr := remote.StdinPipe()
	out, outErr := remote.StdoutPipe()
	if err := errors.Join(inErr, outErr, remote.Start(command)); err != nil {
		return stream{}, nil, err
	}
	refs := packp.NewAdvRefs()
	err = refs.Decode(io.LimitReader(out, maxListingBytes))
	switch exit := new(ssh.ExitError); {
	case errors.Is(err, packp.ErrEmptyInput) && errors.As(remote.Wait(), &exit):
		err = fetch.Permanent("the server refused access: %s", stderr.String())
	case errors.Is(err, packp.ErrEmptyAdvRefs):
		err = transport.ErrEmptyRemoteRepository
	}
	return stream{in, out}, refs, err
}

func (s stream) upload(_ context.Context, req *packp.UploadPackRequest) (*packp.UploadPackResponse, error) {
	if err := errors.Join(req.UploadRequest.Encode(s.in), req.UploadHaves.Encode(s.in, false), pktline.NewEncoder(s.in).EncodeString("done\n")); err != nil {
		return nil, err
	}
	_ = s.in.Close() // ignore the error: the server may already have replied and closed the channel
	reply := packp.NewUploadPackResponse(req)
	return reply, reply.Decode(io.NopCloser(s.out))
}

func (s stream) receive(_ context.Context, req *packp.ReferenceUpdateRequest) (*packp.ReportStatus, error) {
	if err := req.Encode(s.in); err != nil {
		return nil, err
	}
	_ = s.in.Close() // ignore the error: the server may already have replied and closed the channel
	report := packp.NewReportStatus()
	if err := report.Decode(demux(s.out, req.Capabilities, req.Progress)); err != nil {
		return nil, err
	}
	return report, report.Error()
}
