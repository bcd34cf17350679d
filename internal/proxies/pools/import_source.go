package pools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/proxies/pools/proxylist"
)

const (
	// keyList and keyLink differ, so that a pool never reads a link as a list while it changes from one to the other.
	keyList = "list"
	keyLink = "link"
	// annotationImportedAt changes a link's Secret with each import, which makes the pool download the list at once.
	annotationImportedAt = "crawl.example.com/imported-at"
)

// ErrAddToLink is the refusal to add entries from or to a downloaded list.
const ErrAddToLink = RefusedError("a list that is downloaded from a link cannot be added to another, or added to; import into a pool of its own")

// WarningEndsDownloads is for the import of a list into a pool that has a link.
const WarningEndsDownloads = "with this list, the pool no longer downloads from its link"

// IsLink reports whether text has the form of a download link.
func IsLink(text string) bool {
	scheme, _, found := strings.Cut(strings.ToLower(text), "://")

	return found && (scheme == "http" || scheme == "https")
}

// ReadLink is like Read, for a link from which the pool downloads its list. It returns the link's host. With a keyFile,
// it approves the link for the workers. No error quotes the link.
func (i *Import) ReadLink(link, keyFile string) (host string, err error) {
	u, err := url.Parse(link)
	if err != nil || !IsLink(link) || u.Host == "" {
		return "", RefusedError("the link must start with http:// or https://, and be a valid URL")
	}

	if err := cmp.Or(i.normalizeScheme(), proxylist.CheckFormat(i.Format)); err != nil {
		return "", RefusedError(err.Error())
	}

	i.data = []byte(link)
	i.isLink = true

	if keyFile != "" {
		i.approval, err = ApproveLink(keyFile, i.Namespace, i.Name, link)
	}

	return u.Host, err
}

// Join adds the pool's current entries, if it has any, to the list that Read accepted. It returns the result.
// The current entries keep their schemes and logins, even if the pool has read them by earlier rules.
func (i *Import) Join(ctx context.Context, c client.Reader) (*proxylist.List, error) {
	pool := &crawl.ProxyPool{}
	if err := c.Get(ctx, client.ObjectKey{Namespace: i.Namespace, Name: i.Name}, pool); client.IgnoreNotFound(err) != nil {
		return nil, fmt.Errorf("read ProxyPool %s: %w", i.Name, err)
	}

	i.joined = true

	switch {
	case pool.ListSecretName() == "": // Store creates the pool, or refuses it
		return i.Read(i.data)
	case pool.Spec.List.SecretRef.Link:
		return nil, ErrAddToLink
	}

	spec := pool.Spec.List
	secret := &corev1.Secret{}

	if err := c.Get(ctx, client.ObjectKey{Namespace: i.Namespace, Name: spec.SecretRef.Name}, secret); err != nil {
		return nil, fmt.Errorf("read the pool's list: %w", err)
	}

	i.base = secret.Data[spec.SecretRef.Key]
	old, oldErr := RulesOf(pool, secret).Parse(i.base, spec)
	added, err := proxylist.Parse(i.data, cmp.Or(i.Scheme, string(spec.Scheme)), i.Format)

	if err := errors.Join(oldErr, err); err != nil {
		return nil, RefusedError("nothing can be added, because the pool's list cannot be read: " + err.Error())
	}

	text, format, err := proxylist.Join(old, added)
	if err != nil {
		return nil, RefusedError(err.Error())
	}

	i.Format = format
	i.dropped = slices.Sorted(maps.Keys(old.Exposed))

	return i.Read(text)
}

// JoinWarning describes how Join has changed the pool's current entries, or returns "".
func (i *Import) JoinWarning() string {
	if len(i.dropped) == 0 {
		return ""
	}

	return "the pool's current proxies lose the attributes " + strings.Join(i.dropped, ", ") +
		", whose columns are not well known (to retain one, first name it in the pool's list.format)"
}

// Data returns the list that Store writes.
func (i *Import) Data() []byte { return i.data }

// setSource makes a pool read its Secret as a list or as a link.
func (i *Import) setSource(list *crawl.PoolListSource) {
	ref := list.SecretRef

	if ref.Link != i.isLink {
		i.formerKey = ref.Key
		ref.Link = i.isLink
		ref.Key = map[bool]string{false: keyList, true: keyLink}[i.isLink]
		list.RefreshInterval = nil
	}

	list.RefreshInterval = cmp.Or(i.Refresh, list.RefreshInterval)
}

// fill writes the list or the link into its Secret.
func (i *Import) fill(secret *corev1.Secret, key string) {
	delete(secret.Annotations, AnnotationLinkApproval)
	delete(secret.Annotations, annotationImportedAt)

	// A link may turn out to be wrong, so the list that it replaces is retained.
	if !i.isLink {
		delete(secret.Data, i.formerKey)
	}

	secret.Data[key] = i.data

	if i.isLink {
		metav1.SetMetaDataAnnotation(&secret.ObjectMeta, AnnotationLinkApproval, i.approval)
		metav1.SetMetaDataAnnotation(&secret.ObjectMeta, annotationImportedAt, time.Now().UTC().Format(time.RFC3339Nano))
	}
}
