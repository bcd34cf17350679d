package source

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/addons/account"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/plan"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/sops"
	"example.com/fairlead/internal/pkg/fetch"
)

const (
	kindSecret    = "Secret"
	kindConfigMap = "ConfigMap"

	// createOrSkip is the remedy for an object that is missing.
	createOrSkip = "create it, or set optional: true"
)

// inputs holds the data that a render reads from the cluster: the Secrets and ConfigMaps that the spec refers
// to, and the cluster's capabilities.
type inputs struct {
	texts        []valuesText
	variables    map[string]variable
	keys         sops.Keys
	credentials  *fetch.Credentials
	logins       chartLogins
	access       git.Access
	capabilities render.Capabilities
	// partial describes the API groups whose discovery failed, and which the capabilities therefore lack.
	partial string
	// secrets are the values to mask.
	secrets [][]byte

	// skip is set only for offline renders and previews, where a missing Secret or ConfigMap is not an error. It is called to
	// warn about each missing source of values or variables.
	skip func(field, kind, name string)
	// incomplete is set if a source of variables was skipped.
	incomplete bool
	// redact, if set, allows a run without any decryption key. In such a run, the values of each encrypted file
	// become placeholders, and redact is called with the file. If redact is nil, a key is required.
	redact func(name string, ciphertext []byte)
	// missingAPIs collects Output.MissingAPIs.
	missingAPIs []string
	// files, if set, replaces the repository of source.git.
	files fs.FS
	// reads, if set, collects the accesses to the repository of source.git.
	reads git.Reads
	// unpinned is set once the render has read a remote base, a remote file, or a dependency with a range of versions.
	unpinned bool
	// mayLogIn, if set, reports whether a remote base may get the credentials.
	mayLogIn func(address string) bool
	// skipMarks is set by RenderUnmarked.
	skipMarks bool
	// ignoresArgoHooks is set if the chart's Jobs and Pods remain regular objects. See rendering.ignoredArgoHooks.
	ignoresArgoHooks bool

	ruleSet
}

// valuesText is a values file or an entry of spec.valuesFrom.
type valuesText struct {
	// from describes the text's origin, for messages.
	from string
	text []byte

	index            int
	kind, targetPath string
	// literal is true if the field of that name is, and mayAlter if it is written as false.
	literal, mayAlter bool
	ref               addons.ValuesRef
	// missing is set if the cluster lacks the object or the key.
	missing error
}

func (t valuesText) secrets() [][]byte {
	if t.targetPath != "" {
		value, _ := t.value()
		return maskable([][]byte{[]byte(value)})
	}
	return secretsIn(t.text)
}

// missingError reports an object or key that a spec refers to and that does not exist. It also reports unusable
// content: an invalid variable name, age key or login.
type missingError struct{ what, remedy string }

// refusedError reports an object that the add-on's ServiceAccount may not read, or that exceeds a limit.
// Like a missing object, it fails a render but not drift correction or an uninstall.
// Unlike a missing object, it is never optional.
type refusedError struct{ error }

func (e refusedError) Unwrap() error { return e.error }

func isRefused(err error) bool { return errors.As(err, new(refusedError)) }

func (e *missingError) Error() string { return e.what + ": " + e.remedy }

// isMissing reports whether an input is unavailable for a reason that the user must fix, as opposed to an outage.
func isMissing(err error) bool { return isAbsent(err) || isRefused(err) }

func isAbsent(err error) bool {
	return errors.As(err, new(*missingError))
}

// dataReader returns a description of a Secret or ConfigMap for messages, and its entries. If the object does
// not exist, the error is a missingError with the given remedy.
type dataReader func(ctx context.Context, kind string, ref addons.DataRef, remedy string) (what string, data map[string][]byte, err error)

// read loads the Secrets and ConfigMaps that the Addon refers to. It continues after an error, so the returned
// inputs are never nil and hold every secret that could be read. If several errors occur, it returns one. Any
// other error takes precedence over a missingError.
func (s *Sources) read(ctx context.Context, a *addons.Addon) (*inputs, error) {
	ctx = account.With(ctx, a)
	in := &inputs{}
	return in, mostSevere(s.readCredentials(ctx, a, in), s.readChartLogins(ctx, a, in), s.addIdentity(a, in), in.read(ctx, &a.Spec, s.readData), s.addKeyService(ctx, a, in))
}

// mostSevere returns the first error that is not a missingError, or else the first error.
func mostSevere(all ...error) error {
	if i := slices.IndexFunc(all, func(err error) bool { return err != nil && !isMissing(err) }); i >= 0 {
		return all[i]
	}
	return cmp.Or(all...)
}

func (in *inputs) read(ctx context.Context, spec *addons.AddonSpec, get dataReader) (err error) {
	for i, from := range spec.ValuesFrom {
		if next := in.readValues(ctx, i, from, get); next != nil {
			err = mostSevere(err, fmt.Errorf("spec.valuesFrom[%d]: %w", i, next))
		}
	}

	err = mostSevere(err, in.admitValues(ctx))

	if spec.Substitute != nil {
		in.variables = map[string]variable{}
		for i, from := range spec.Substitute.From {
			if next := in.readVariables(ctx, from, get); next != nil {
				err = mostSevere(err, fmt.Errorf("spec.substitute.from[%d]: %w", i, next))
			}
		}
		for name, value := range spec.Substitute.Values {
			err = mostSevere(err, in.define(name, value, false))
		}
	}
	if spec.Decryption != nil && spec.Decryption.SecretRef.Name != "" {
		if next := in.readKeys(ctx, spec.Decryption.SecretRef, get); next != nil {
			err = mostSevere(err, fmt.Errorf("spec.decryption.secretRef: %w", next))
		}
	}
	return err
}

func (in *inputs) readValues(ctx context.Context, index int, from addons.ValuesSource, get dataReader) error {
	t := valuesText{index: index, kind: kindConfigMap, targetPath: from.TargetPath, literal: ptr.Deref(from.Literal, false), ref: *cmp.Or(from.SecretRef, from.ConfigMapRef)}
	t.mayAlter = ptr.Equal(from.Literal, new(false))

	if t.ref.Key = cmp.Or(t.ref.Key, "values.yaml"); from.SecretRef != nil {
		t.kind = kindSecret
	}
	what, data, err := get(ctx, t.kind, addons.DataRef{Name: t.ref.Name, Namespace: t.ref.Namespace}, createOrSkip)
	content, found := data[t.ref.Key]
	if err == nil && !found {
		err = &missingError{fmt.Sprintf("%s has no key %s", what, t.ref.Key), createOrSkip}
	}
	// If the reference has a namespace, a missing object is not an error yet, because the add-on's own folder of
	// manifests may define it. pipeline.valuesFrom looks there after the folder is built, and reports the error if
	// the object is still missing.
	if tolerated := t.ref.Optional || t.ref.Namespace != "" || in.skip != nil; err != nil && (!tolerated || !isAbsent(err)) {
		return err
	}
	t.from, t.text, t.missing = fmt.Sprintf("%s, key %s", what, t.ref.Key), content, err
	in.texts = append(in.texts, t)

	return nil
}

// admitValues registers the secrets in in.texts. That parses them, so it discards texts that exceed the limits.
func (in *inputs) admitValues(ctx context.Context) error {
	err := tryValues(ctx, in.texts)
	if err != nil {
		err = fmt.Errorf("spec.valuesFrom: %w", err)
	}

	// A Secret that fits by itself must stay masked in the messages about the release that runs.
	for _, t := range in.texts {
		if t.kind == kindSecret && (err == nil || tryValues(ctx, []valuesText{t}) == nil) {
			in.secrets = append(in.secrets, t.secrets()...)
		}
	}

	if err != nil {
		in.texts = slices.DeleteFunc(in.texts, func(t valuesText) bool { return t.targetPath == "" })
	}

	if errors.Is(err, fetch.ErrPermanent) {
		return refusedError{err}
	}

	return err
}

func (in *inputs) readVariables(ctx context.Context, from addons.VariablesSource, get dataReader) error {
	kind, ref := kindConfigMap, cmp.Or(from.SecretRef, from.ConfigMapRef)
	if from.SecretRef != nil {
		kind = kindSecret
	}
	_, data, err := get(ctx, kind, *ref, createOrSkip)
	switch {
	case isMissing(err) && in.skip != nil:
		in.skip("substitute.from", kind, ref.Name)
		in.incomplete = true
		return nil
	case isAbsent(err) && from.Optional:
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(data)) {
		err = mostSevere(err, in.define(name, string(data[name]), kind == kindSecret))
	}
	return err
}

// define sets a substitution variable. As in Flux, line breaks are removed from the value, so that substituting it
// cannot add YAML fields to a manifest.
func (in *inputs) define(name, value string, secret bool) error {
	v := variable{Secret: secret, HadLineBreaks: strings.Contains(value, "\n"), HadSeveralLines: strings.Contains(strings.TrimSuffix(value, "\n"), "\n")}
	value = strings.ReplaceAll(value, "\n", "")
	v.Value = []byte(value)

	if secret {
		in.secrets = append(in.secrets, maskable([][]byte{[]byte(value)})...)
	}
	if !variableName.MatchString(name) {
		return &missingError{fmt.Sprintf("%q is not a variable name", name), "use letters, digits and underscores"}
	}
	in.variables[name] = v
	return nil
}

func (in *inputs) readKeys(ctx context.Context, ref addons.DataRef, get dataReader) error {
	what, data, err := get(ctx, kindSecret, ref, "create it with an age identity in the key age.agekey")
	if isMissing(err) && in.skip != nil {
		return nil
	}
	if err != nil {
		return err
	}
	if err := in.addKeys(slices.Collect(maps.Values(data))...); err != nil {
		return &missingError{what, err.Error()}
	}
	return nil
}

func (in *inputs) addKeys(texts ...[]byte) error {
	var all []byte
	for _, text := range texts {
		all = append(append(all, text...), '\n')
	}
	keys, err := sops.ParseKeys(all)
	in.keys, in.secrets = append(in.keys, keys...), append(in.secrets, sops.KeyTexts(all)...)
	return err
}

// readData implements dataReader. If ref names a namespace or the add-on is confined, the object is read with the
// permissions that the add-on is applied with, not with Fairlead's own.
func (s *Sources) readData(ctx context.Context, kind string, ref addons.DataRef, remedy string) (what string, data map[string][]byte, err error) {
	key := client.ObjectKey{Namespace: cmp.Or(ref.Namespace, s.Namespace), Name: ref.Name}
	what = kind + " " + key.String()
	object := &unstructured.Unstructured{}
	confined := account.From(ctx) != nil
	if (ref.Namespace != "" || confined) && s.Cluster != nil {
		object.Object, err = s.Cluster.Lookup(ctx, render.Question{APIVersion: "v1", Kind: kind, Namespace: key.Namespace, Name: key.Name})
	} else {
		object.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind(kind))
		err = s.Client.Get(ctx, key, object)
	}
	switch {
	case apierrors.IsNotFound(err) || err == nil && object.Object == nil:
		return what, nil, &plan.MissingError{Entry: plan.MissingObject(kind, key.Namespace, key.Name), Err: &missingError{what + " does not exist", remedy}}
	case confined && apierrors.IsForbidden(err):
		return what, nil, refusedError{fmt.Errorf("read %s: %w", what, err)}
	case err != nil:
		return what, nil, fmt.Errorf("read %s: %w", what, err)
	}
	return what, dataOf(manifest.Object{Unstructured: object}), nil
}

func (s *Sources) readCredentials(ctx context.Context, a *addons.Addon, in *inputs) (err error) {
	if from, ok := a.Spec.Source.Registry(); ok {
		err = s.readLogin(ctx, from.CredentialsSecretRef, func(data map[string][]byte) error {
			c, err := chartCredentials(data, from.Repo)
			in.credentials = &c
			in.secrets = append(in.secrets, slices.DeleteFunc([][]byte{[]byte(c.Password), []byte(c.Token)}, func(s []byte) bool { return len(s) == 0 })...)
			return err
		})
	}
	if from := a.Spec.Source.Git; from != nil {
		err = mostSevere(err, s.readLogin(ctx, from.CredentialsSecretRef, func(data map[string][]byte) (err error) {
			in.access, err = git.AccessFromSecret(data)
			in.secrets = append(in.secrets, in.access.Secrets()...)
			return err
		}))
	}
	return err
}

func (s *Sources) readLogin(ctx context.Context, ref *addons.SecretRef, parse func(map[string][]byte) error) error {
	if ref == nil {
		return nil
	}
	what, data, err := s.findLogin(ctx, ref.Name)
	if err != nil {
		return fmt.Errorf("credentialsSecretRef: %w", err)
	}
	if err := parse(data); err != nil {
		return fmt.Errorf("credentialsSecretRef: %w", &missingError{what + " has no credentials", err.Error()})
	}
	return nil
}

// findLogin reads the Secret of a credentialsSecretRef, which has no namespace field. For a confined add-on it
// tries the ServiceAccount's namespace first, so that a team needs no access to Fairlead's.
func (s *Sources) findLogin(ctx context.Context, name string) (what string, data map[string][]byte, err error) {
	const remedy = "create it with the keys username and password, or token"
	as := account.From(ctx)
	if as == nil {
		return s.readData(ctx, kindSecret, addons.DataRef{Name: name}, remedy)
	}
	what, data, ownErr := s.readData(ctx, kindSecret, addons.DataRef{Namespace: as.Namespace, Name: name}, remedy)
	if !isMissing(ownErr) {
		return what, data, ownErr
	}
	what, data, err = s.readData(ctx, kindSecret, addons.DataRef{Name: name}, remedy)
	if isMissing(err) {
		err = fmt.Errorf("%w; %w", ownErr, err)
	}
	return what, data, err
}
