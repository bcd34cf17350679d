package git

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/go-git/go-git/v5/plumbing"
	"github.com/go-git/go-git/v5/plumbing/format/packfile"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp"
	"github.com/go-git/go-git/v5/plumbing/protocol/packp/capability"
	"github.com/go-git/go-git/v5/plumbing/transport"
	"github.com/go-git/go-git/v5/storage/filesystem"
	"github.com/go-git/go-git/v5/storage/memory"

	"example.com/fairlead/internal/pkg/fetch"
)

// outcomeTimeout limits the check of a failed push. The check outlives the caller's context, whose expiry may be why
// the response was lost.
const outcomeTimeout = 5 * time.Second

// storageFailure matches git's reports of a push that lost a race or could not be stored. The winner of a race may
// still hold the lock, so the branch need not have moved yet.
var storageFailure = regexp.MustCompile(`cannot lock ref|failed to (lock|update ref)|reference already exists|incorrect old value|unpack error`)

func (r *Repo) push(ctx context.Context, tip Tip, commit plumbing.Hash, objects *memory.Storage) error {
	update := &packp.Command{Name: plumbing.NewBranchReferenceName(tip.Branch), Old: plumbing.NewHash(tip.Commit), New: commit}
	if r.location.url == nil {
		return pushLocal(r.location.path, update, objects)
	}
	err := r.pushRemote(ctx, update, objects)
	if err == nil || errors.Is(err, ErrMoved) {
		return err
	}
	// Servers report a conflicting push in many ways, and a response can be lost, so read the branch to learn
	// the outcome.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), outcomeTimeout)
	defer cancel()
	now, tipErr := r.Tip(ctx, tip.Branch)
	switch {
	case now.Commit == commit.String():
		return nil
	case tipErr == nil && now != tip:
		if landed, _ := r.IsAncestor(ctx, commit.String(), now.Commit); landed {
			return nil
		}
		return ErrMoved
	case IsDenied(err):
		return fmt.Errorf("%w: the credentials have no write access; a token needs Contents: write on GitHub, write_repository on GitLab, or write:repository on Gitea", ErrRejected)
	case errors.Is(err, ErrRejected):
		return err
	}
	return classify(err)
}

func (r *Repo) pushRemote(ctx context.Context, update *packp.Command, objects *memory.Storage) error {
	// go-git does not close the response body, so cancel the context on return to release the connection.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s, err := r.reader.connect(ctx, r.location, r.credentials, transport.ReceivePackServiceName)
	if err != nil {
		return err
	}
	defer s.close()
	if s.refs.References[update.Name.String()] != update.Old {
		return ErrMoved
	}
	var pack bytes.Buffer
	if _, err := packfile.NewEncoder(&pack, objects, false).Encode(slices.Collect(maps.Keys(objects.Objects)), 0); err != nil {
		return err
	}
	var messages serverMessages
	req := packp.NewReferenceUpdateRequestFromCapabilities(s.refs.Capabilities)
	req.Commands, req.Packfile, req.Progress = []*packp.Command{update}, io.NopCloser(&pack), &messages
	if s.refs.Capabilities.Supports(capability.Sideband64k) {
		if err := req.Capabilities.Set(capability.Sideband64k); err != nil {
			return err
		}
	}
	report, err := s.receive(ctx, req)
	switch {
	case report == nil && err == nil:
		return errors.New("the server did not confirm the push")
	case report != nil && err != nil:
		class := ErrRefused
		if storageFailure.MatchString(err.Error()) {
			class = ErrRejected
		}

		return fmt.Errorf("%w: %s", class, withoutLogin(fmt.Sprintf("%s (%v)", messages.String(), err), r.credentials.OrNone()))
	}
	return err
}

// withoutLogin masks the credentials in a server's reason for rejecting a push. Users need the rest of that text.
func withoutLogin(text string, c fetch.Credentials) string {
	basic := base64.StdEncoding.EncodeToString([]byte(cmp.Or(c.Username, "x-access-token") + ":" + cmp.Or(c.Token, c.Password)))
	for _, secret := range []string{basic, c.Token, c.Password} {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "<secret>")
		}
	}
	return text
}

// pushLocal writes to a repository on this machine. It runs no hooks.
func pushLocal(path string, update *packp.Command, objects *memory.Storage) error {
	store, err := localStore(path)
	if err != nil {
		return classify(err)
	}
	config, err := store.Config()
	if err != nil {
		return err
	}
	if head, err := store.Reference(plumbing.HEAD); err == nil && !config.Core.IsBare && head.Target() == update.Name {
		return fmt.Errorf("%w: the branch is checked out; use a bare repository (git clone --bare)", ErrRejected)
	}
	for _, o := range objects.Objects {
		if _, err := store.SetEncodedObject(o); err != nil {
			return err
		}
	}
	return swapReference(store, update)
}

// swapReference updates a branch if it is still at update.Old. Unlike go-git, it takes git's .lock file for the
// branch, so it is safe during a concurrent git push.
func swapReference(store *filesystem.Storage, update *packp.Command) (err error) {
	dir, name := store.Filesystem(), update.Name.String()
	lock, err := dir.OpenFile(name+".lock", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%w: %s.lock exists", ErrMoved, name)
	}
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = dir.Remove(name + ".lock")
		}
	}()
	_, err = fmt.Fprintln(lock, update.New)
	if err := errors.Join(err, lock.Close()); err != nil {
		return err
	}

	now, err := store.Reference(update.Name)
	creates := update.Old.IsZero() && errors.Is(err, plumbing.ErrReferenceNotFound)

	if !creates && (err != nil || now.Hash() != update.Old) {
		return errors.Join(ErrMoved, err)
	}
	return dir.Rename(name+".lock", name)
}

// serverMessages collects the start of what a server prints for the user, such as a hook's output.
type serverMessages struct{ text []byte }

func (m *serverMessages) Write(data []byte) (int, error) {
	const limit = 1024
	m.text = append(m.text, data[:min(len(data), limit-len(m.text))]...)
	return len(data), nil
}

func (m *serverMessages) String() string {
	return strings.Join(strings.Fields(strings.ToValidUTF8(string(m.text), "")), " ")
}
