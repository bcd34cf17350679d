package pools

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
	"example.com/fairlead/internal/pkg/kube/unreadable"
	"example.com/fairlead/internal/proxies/pools/proxylist"
	"example.com/fairlead/internal/proxies/secrets"
)

// This file, with import_*.go, stores a list of proxies in a Secret, and creates or updates the ProxyPool that reads
// it. `fairlead pool import` and the HTTP API share it.

// maxNameLength is the limit in the ProxyPool CRD.
const maxNameLength = 50

// AnnotationImportedBy records on a ProxyPool who replaced its list, as "<revision> <caller>". The revision is the
// status.list.revision of the old list. It ties the annotation to that one replacement, so that the activity
// timeline does not credit later replacements to the same caller.
const AnnotationImportedBy = "crawl.example.com/list-replaced-by"

const (
	annotateTimeout = 5 * time.Second
	errNoListSecret = RefusedError("the pool exists and does not read its list from a Secret; choose another name")
	errDeleting     = RefusedError("the pool is being deleted; import the list when the pool is gone")
)

// RefusedError is an import that conflicts with an existing pool or Secret.
type RefusedError string

func (e RefusedError) Error() string { return string(e) }

// Import holds the settings of one import. A setting with a zero value leaves the existing pool's setting
// unchanged. The exception is Format, which is always overwritten.
type Import struct {
	Namespace, Name          string
	Scheme, Format, ProbeURL string
	Attributes               map[string]string
	MaxLeases                int32
	Rotating                 *bool
	// RotatingRemedy is advice such as "pass --rotating". It is appended to the error if the list needs a rotating
	// pool and the pool is not one.
	RotatingRemedy string
	// Who is the API's caller, for the activity timeline. It may be empty.
	Who string
	// Login is user:password for the entries that have none, or NoLogin.
	Login string
	// Refresh is the time between the downloads of a link.
	Refresh *metav1.Duration

	// data is a list, or a link with its approval.
	data     []byte
	isLink   bool
	approval string
	// formerKey is the Secret's key that the pool no longer reads, if any.
	formerKey string
	// joined is set by Join, and base is the stored list that it has read.
	joined bool
	base   []byte
	// dropped names the attributes that Join has removed from the pool's current entries.
	dropped []string
	// placeholder is set if a login in the list has a placeholder such as {session}, which only a rotating pool
	// fills in. It holds a description of that login, for SetRotating's error message.
	placeholder string
}

// Stored is the result of Store.
type Stored struct {
	// Created is true if the pool did not exist.
	Created bool
	// MarkedRotating is true if a placeholder has made the new pool a rotating one.
	MarkedRotating bool
	// Secret is the name of the list's Secret, and Revision its resourceVersion.
	Secret, Revision string
	// Pool is the pool with the settings of the import.
	Pool *crawl.ProxyPool
}

// CheckName returns an error unless a pool can have this name.
func CheckName(name string) error {
	if len(name) > maxNameLength || len(validation.IsDNS1123Subdomain(name)) > 0 {
		return fmt.Errorf("invalid pool name %q: use up to %d lower-case letters, digits and hyphens", name, maxNameLength)
	}
	return nil
}

// FitList compresses a list that is too large for a Secret.
func FitList(data []byte) ([]byte, error) {
	if len(data) <= corev1.MaxSecretSize {
		return data, nil
	}
	var compressed bytes.Buffer
	w := gzip.NewWriter(&compressed)
	_, err := w.Write(data)
	// Fail if the result is still too large, or if the input was already gzipped (it starts with the same two
	// magic bytes as the result). A list is decompressed only once when it is read, so it must not be compressed
	// twice.
	if err = errors.Join(err, w.Close()); err == nil && (compressed.Len() > corev1.MaxSecretSize || bytes.HasPrefix(data, compressed.Bytes()[:2])) {
		err = errors.New("the list exceeds a Secret's 1 MiB even when compressed; split it, or use list.url")
	}
	return compressed.Bytes(), err
}

// Read parses a list, and retains it for Store.
func (i *Import) Read(data []byte) (list *proxylist.List, err error) {
	if err := i.normalizeScheme(); err != nil {
		return nil, err
	}

	if list, err = proxylist.Parse(data, i.Scheme, i.Format); err != nil {
		return nil, err
	}
	if list.IsErrorMessage() {
		return nil, errors.New("the file looks like an error message, such as error:429, and not like a list; " +
			"if it names proxies, use their full DNS names or IP addresses")
	}
	i.placeholder = findPlaceholder(list)
	i.data, err = FitList(data)
	return list, err
}

func (i *Import) normalizeScheme() (err error) {
	if i.Scheme == "" {
		return nil
	}

	i.Scheme, err = proxylist.NormalizeScheme(i.Scheme)
	if err != nil {
		return errors.New("the scheme must be http, https or socks5")
	}

	return nil
}

// Store writes the pool and the list that Read accepted. With dryRun, Kubernetes only validates them.
func (i *Import) Store(ctx context.Context, c client.Client, dryRun bool) (Stored, error) {
	// The pool is validated first, so that a rejected one leaves the Secret unchanged.
	stored, err := i.writePool(ctx, client.NewDryRunClient(c))
	if err != nil {
		return Stored{}, err
	}
	if dryRun {
		c = client.NewDryRunClient(c)
	}

	pool := stored.Pool
	ref := pool.Spec.List.SecretRef
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: i.Namespace, Name: ref.Name}}
	annotated := false
	if _, err := controllerutil.CreateOrUpdate(ctx, c, secret, func() error {
		if secret.ResourceVersion != "" && !secrets.Usable(secret.Labels) {
			return RefusedError("it already exists without the label " + crawl.LabelCloudInit + "=true; label it, or choose another pool name")
		}
		metav1.SetMetaDataLabel(&secret.ObjectMeta, crawl.LabelCloudInit, "true")
		metav1.SetMetaDataAnnotation(&secret.ObjectMeta, annotationImportedFor, i.Name)
		metav1.SetMetaDataAnnotation(&secret.ObjectMeta, annotationPreviewedFor, i.Name)
		metav1.SetMetaDataAnnotation(&secret.ObjectMeta, crawl.AnnotationListRules, string(CurrentRules))

		if secret.Data == nil {
			secret.Data = map[string][]byte{}
		}
		current := secret.Data[ref.Key]

		changes := !bytes.Equal(current, i.data)
		if i.joined && changes && !bytes.Equal(current, i.base) {
			return RefusedError("it holds entries that the import has not read, so nothing was added; retry, or import without adding")
		}
		annotated = i.Who != "" && pool.Status.List != nil && changes && !i.isLink
		i.fill(secret, ref.Key)
		i.fillLogin(secret)

		if annotated { // annotate before writing the Secret, so that the pool cannot load the new list first
			return i.annotate(ctx, c, new(pool.Status.List.Revision+" "+i.Who))
		}
		return nil
	}); err != nil {
		if annotated { // remove the annotation, or the next list change would be credited to this caller
			err = errors.Join(err, i.annotate(ctx, c, nil))
		}
		return Stored{}, fmt.Errorf("write Secret %s: %w", ref.Name, err)
	}

	stored.Secret = ref.Name
	stored.Revision = secret.ResourceVersion
	_, err = i.writePool(ctx, c)

	return stored, err
}

// annotate sets the pool's AnnotationImportedBy, or removes it if value is nil. It ignores the cancellation of ctx, so
// that Store can still remove the annotation after a canceled write.
func (i *Import) annotate(ctx context.Context, c client.Client, value *string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), annotateTimeout)
	defer cancel()
	quoted, _ := json.Marshal(value) // cannot fail for a string
	patch := fmt.Appendf(nil, `{"metadata":{"annotations":{%q:%s}}}`, AnnotationImportedBy, quoted)
	return c.Patch(ctx, &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: i.Namespace, Name: i.Name}}, client.RawPatch(types.MergePatchType, patch))
}

// DefaultMaxLeases is the maxLeases of a new pool. A browser with a session opens dozens of tunnels through one proxy.
const DefaultMaxLeases = 100

// writePool returns the fields of Stored that concern the pool.
func (i *Import) writePool(ctx context.Context, c client.Client) (Stored, error) {
	var marked bool

	pool := &crawl.ProxyPool{ObjectMeta: metav1.ObjectMeta{Namespace: i.Namespace, Name: i.Name}}

	result, err := controllerutil.CreateOrPatch(ctx, c, pool, func() (err error) {
		if pool.ResourceVersion == "" {
			pool.Spec.List = &crawl.PoolListSource{SecretRef: &crawl.PoolListSecretRef{Name: i.Name + "-list", Key: keyList}}
			pool.Spec.Template.Spec.MaxLeases = DefaultMaxLeases
		} else if !pool.DeletionTimestamp.IsZero() {
			return errDeleting
		} else if err := unreadable.Err(pool); err != nil {
			return RefusedError(err.Error())
		} else if pool.ListSecretName() == "" {
			return errNoListSecret
		}
		i.setSource(pool.Spec.List)
		pool.Spec.List.Scheme = cmp.Or(crawl.Scheme(i.Scheme), pool.Spec.List.Scheme)
		// Unlike the other settings, the format is overwritten even by an empty value. Read parsed the new list with
		// i.Format, and the pool must parse the list in the same way.
		pool.Spec.List.Format = i.Format
		t := &pool.Spec.Template.Spec

		relabels := !labels.Equals(t.Attributes, labels.Merge(t.Attributes, i.Attributes))
		if i.joined && pool.ResourceVersion != "" && relabels {
			return RefusedError("an attribute would also apply to the pool's current proxies; give it as a column of the list, or import into another pool")
		}

		t.MaxLeases, t.Attributes = cmp.Or(i.MaxLeases, t.MaxLeases), labels.Merge(t.Attributes, i.Attributes)
		if i.ProbeURL != "" {
			t.HealthCheck = cmp.Or(t.HealthCheck, &crawl.HealthCheck{})
			t.HealthCheck.URL, t.HealthCheck.URLs, t.HealthCheck.Quorum = i.ProbeURL, nil, 0
		}

		marked, err = i.SetRotating(pool)

		return cmp.Or(i.setLogin(pool), err)
	})
	if errors.Is(err, errNoListSecret) {
		return Stored{}, err
	}
	if err != nil {
		return Stored{}, fmt.Errorf("write ProxyPool %s: %w", i.Name, err)
	}

	return Stored{Created: result == controllerutil.OperationResultCreated, MarkedRotating: marked, Pool: pool}, nil
}
