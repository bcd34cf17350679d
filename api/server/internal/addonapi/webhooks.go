package addonapi

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"hash"
	"io"
	"net/http"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/api/server/internal/httpapi"
	"example.com/fairlead/internal/addons/request"
)

const (
	// MaxWebhookBody is GitHub's limit on a payload.
	MaxWebhookBody = 25 << 20
	// webhookSecretTTL is how long webhook secrets are cached, so that unauthenticated requests cannot overload
	// the Kubernetes API.
	webhookSecretTTL = time.Second
)

// webhookProof describes the header with which a git host authenticates a webhook delivery.
type webhookProof struct {
	header, prefix string
	// signed means the header holds an HMAC-SHA256 of the body instead of the secret itself.
	signed bool
}

var webhookProofs = map[string]webhookProof{
	"github": {"X-Hub-Signature-256", "sha256=", true},
	"gitea":  {"X-Gitea-Signature", "", true},
	"gitlab": {"X-Gitlab-Token", "", false},
	// Bitbucket Cloud and Data Center sign alike. Azure DevOps cannot sign, but sends headers of the user's choice.
	"bitbucket": {"X-Hub-Signature", "sha256=", true},
	"azure":     {"X-Fairlead-Token", "", false},
}

// webhooks is the handler for git webhooks. It requests a sync of every GitSync whose secret authenticates the
// delivery. The payload is hashed as it is read and is never parsed, because the sync fetches from git itself.
type webhooks struct {
	syncs gitSyncs
	// namespace holds the Secrets.
	namespace string
	clock     clock.PassiveClock

	mu      sync.Mutex
	read    time.Time
	secrets []webhookSecret
	err     error
}

type webhookSecret struct {
	gitSync string
	token   []byte
}

func (h *webhooks) deliver(w http.ResponseWriter, r *http.Request) error {
	proof, known := webhookProofs[httpapi.PathParam(r, "host")]
	if !known || h.syncs.objects == nil {
		httpapi.NotFound(w, r)
		return nil
	}
	names, err := h.verify(r, proof)
	ctx, cancel := context.WithTimeout(r.Context(), httpapi.KubeWriteTimeout)
	defer cancel()
	for _, name := range names {
		g := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: name}}
		err = errors.Join(err, client.IgnoreNotFound(request.Refresh(ctx, h.syncs.objects, g)))
	}
	switch {
	case err != nil:
		return err
	case len(names) == 0:
		return httpapi.NewError(http.StatusUnauthorized, "bad_signature", proof.header+` does not match the key "token" of any GitSync's webhookSecretRef`)
	}
	httpapi.Respond(w, http.StatusAccepted, map[string][]string{"gitSyncs": names})
	return nil
}

// verify returns the names of the GitSyncs that the request is authenticated for.
func (h *webhooks) verify(r *http.Request, proof webhookProof) (names []string, err error) {
	secrets, err := h.cachedSecrets(r.Context())
	if err != nil {
		return nil, err
	}
	macs, writers := make([]hash.Hash, len(secrets)), make([]io.Writer, len(secrets))
	for i, s := range secrets {
		macs[i] = hmac.New(sha256.New, s.token)
		writers[i] = macs[i]
	}
	_, err = io.Copy(io.MultiWriter(writers...), r.Body)
	if tooLarge := new(http.MaxBytesError); errors.As(err, &tooLarge) {
		return nil, httpapi.BodyTooLarge(tooLarge)
	} else if err != nil {
		return nil, httpapi.BadRequest("invalid_body", "the request body is incomplete")
	}
	// Compare SHA-256 digests instead of the raw values. hmac.Equal returns early if the lengths differ, so its
	// timing could otherwise reveal the token's length.
	got := sha256.Sum256([]byte(r.Header.Get(proof.header)))
	for i, s := range secrets {
		want := sha256.Sum256(s.token)
		if proof.signed {
			want = sha256.Sum256(hex.AppendEncode([]byte(proof.prefix), macs[i].Sum(nil)))
		}
		if hmac.Equal(got[:], want[:]) {
			names = append(names, s.gitSync)
		}
	}
	return names, nil
}

func (h *webhooks) cachedSecrets(ctx context.Context) ([]webhookSecret, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.clock.Since(h.read) >= webhookSecretTTL {
		// The result is shared, so one caller hanging up must not fail it.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), httpapi.KubeReadTimeout)
		defer cancel()
		h.secrets, h.err = h.readSecrets(ctx)
		h.read = h.clock.Now()
	}
	return h.secrets, h.err
}

func (h *webhooks) readSecrets(ctx context.Context) (secrets []webhookSecret, err error) {
	all, err := h.syncs.list(ctx)
	for _, g := range all {
		if g.Spec.WebhookSecretRef == nil {
			continue
		}
		var secret corev1.Secret
		if err := h.syncs.live.Get(ctx, client.ObjectKey{Namespace: h.namespace, Name: g.Spec.WebhookSecretRef.Name}, &secret); client.IgnoreNotFound(err) != nil {
			return nil, err
		}
		if token := bytes.TrimRight(secret.Data["token"], "\r\n"); len(token) > 0 {
			secrets = append(secrets, webhookSecret{g.Name, token})
		}
	}
	return secrets, err
}
