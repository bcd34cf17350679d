package cluster

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"

	"helm.sh/helm/v3/pkg/release"
	"helm.sh/helm/v3/pkg/storage"
	"helm.sh/helm/v3/pkg/storage/driver"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	typed "k8s.io/client-go/kubernetes/typed/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// maxReleaseBytes bounds a decompressed Helm release record, in bytes.
const maxReleaseBytes = 64 << 20

// HelmRelease returns the newest record of a Helm release, or nil if there is none. Helm stores one record per
// revision. Only records in Secrets, Helm's default storage, are read.
func (c *Cluster) HelmRelease(ctx context.Context, namespace, name string) (*release.Release, error) {
	records, err := c.HelmReleases(ctx, namespace, name)
	if len(records) == 0 {
		return nil, err
	}
	return records[0], nil
}

// HelmReleases returns the records of a release, newest first. The list ends at the most recent record whose
// status is "deployed". Unlike Helm's storage driver, it fails on a damaged record and limits each record's size.
func (c *Cluster) HelmReleases(ctx context.Context, namespace, name string) ([]*release.Release, error) {
	var secrets corev1.SecretList
	if err := c.Client.List(ctx, &secrets, client.InNamespace(namespace), client.MatchingLabels{"owner": "helm", "name": name}); err != nil {
		return nil, fmt.Errorf("list the records of Helm release %s/%s: %w", namespace, name, err)
	}
	revision := func(s corev1.Secret) int {
		n, _ := strconv.Atoi(s.Labels["version"]) // a malformed record sorts last
		return n
	}
	slices.SortFunc(secrets.Items, func(a, b corev1.Secret) int { return revision(b) - revision(a) })
	var records []*release.Release
	for _, secret := range secrets.Items {
		record := &release.Release{}
		content, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, bytes.NewReader(secret.Data["release"])))
		if err == nil {
			err = json.NewDecoder(io.LimitReader(content, maxReleaseBytes)).Decode(record)
		}
		if err != nil {
			return nil, fmt.Errorf("decode the Helm release in Secret %s/%s: %w", namespace, secret.Name, err)
		}
		if record.Info == nil {
			record.Info = &release.Info{Status: release.StatusUnknown}
		}
		if records = append(records, record); record.Info.Status == release.StatusDeployed {
			break
		}
	}
	return records, nil
}

// AddHelmRelease stores `record` as the newest revision of its Helm release, and raises record.Version if
// necessary. It marks the previously deployed revision as superseded. To make retries safe, it does nothing if a
// stored record has the same Info.Description.
func (c *Cluster) AddHelmRelease(ctx context.Context, record *release.Release) error {
	return addHelmRelease(boundSecrets{c.core.Secrets(record.Namespace), ctx, nil}, record)
}

// CheckHelmRelease dry-runs the writes of AddHelmRelease.
func (c *Cluster) CheckHelmRelease(ctx context.Context, record *release.Release) error {
	return addHelmRelease(boundSecrets{c.core.Secrets(record.Namespace), ctx, []string{metav1.DryRunAll}}, record)
}

func addHelmRelease(secrets boundSecrets, record *release.Release) error {
	store := storage.Init(driver.NewSecrets(secrets))
	existing, err := store.History(record.Name)
	if err != nil && !errors.Is(err, driver.ErrReleaseNotFound) {
		return fmt.Errorf("read the records of Helm release %s: %w", record.Name, err)
	}
	for _, old := range existing {
		if old.Info != nil && old.Info.Description == record.Info.Description {
			return nil
		}
	}
	for _, old := range existing {
		record.Version = max(record.Version, old.Version+1)
		if old.Info != nil && old.Info.Status == release.StatusDeployed {
			old.Info.Status = release.StatusSuperseded
			if err := store.Update(old); err != nil {
				return fmt.Errorf("supersede revision %d of Helm release %s: %w", old.Version, old.Name, err)
			}
		}
	}
	if err := store.Create(record); err != nil {
		return fmt.Errorf("write the record of Helm release %s: %w", record.Name, err)
	}
	return nil
}

// boundSecrets replaces the context.Background() of Helm's storage driver, which would lose the add-on's identity.
type boundSecrets struct {
	typed.SecretInterface

	ctx    context.Context
	dryRun []string
}

func (b boundSecrets) List(_ context.Context, o metav1.ListOptions) (*corev1.SecretList, error) {
	return b.SecretInterface.List(b.ctx, o)
}

func (b boundSecrets) Create(_ context.Context, s *corev1.Secret, o metav1.CreateOptions) (*corev1.Secret, error) {
	o.DryRun = b.dryRun
	return b.SecretInterface.Create(b.ctx, s, o)
}

func (b boundSecrets) Update(_ context.Context, s *corev1.Secret, o metav1.UpdateOptions) (*corev1.Secret, error) {
	o.DryRun = b.dryRun
	return b.SecretInterface.Update(b.ctx, s, o)
}
