package v1alpha1

import (
	"encoding/base64"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// AnnotationNewerWaits is set on an Addon that its GitSync has left at an earlier commit, because only that commit has
// soaked in the followed clusters. Its value says what the newest commit waits for.
const AnnotationNewerWaits = "rendimiento.ai/newer-waits"

// AnnotationSkipped on an Addon holds the digests of inputs that only the commits between its last two updates had.
// The cluster never ran them, because they arrived together with a later commit.
const AnnotationSkipped = "rendimiento.ai/skipped-inputs"

// Limits of a ContentHistory. The number of records must match the CRD schema. contentBytes bounds status.content, and
// renderedBytes bounds status.rendered.
const (
	maxContentRecords = 50
	contentBytes      = 32 << 10
	renderedBytes     = 20 << 10
	rejectedBytes     = 384 * 8
)

// ContentHistory lists the content that an add-on was given, and how each version fared. Content is either the chart
// version, values and files in git, or the rendered fields. A cluster that follows this one compares it with its own.
type ContentHistory struct {
	// observedGeneration is the metadata.generation that the last record describes.
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`
	// chart is the name and version of source.helm that the last record describes.
	// +kubebuilder:validation:MaxLength=512
	// +optional
	Chart string `json:"chart,omitempty"`
	// sourceCommit is the commit of source.git that the last record describes.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	SourceCommit string `json:"sourceCommit,omitempty"`
	// render is the digest of the stored render that the last record describes, in status.rendered.
	// +kubebuilder:validation:MaxLength=64
	// +optional
	Render string `json:"render,omitempty"`
	// hiddenChanges counts the renders that changed a field which status.rendered omits because of a secret input.
	// +optional
	HiddenChanges int64 `json:"hiddenChanges,omitempty"`
	// format is the version of the records in status.rendered. If format is unset, the records may have digests of Secret
	// data that came from a secret input; the worker removes those digests, and sets format to 1. Format 2 means that the
	// last record also has a digest for each whole text and list.
	// +optional
	Format int32 `json:"format,omitempty"`
	// dropped counts the records that are no longer listed. The first listed record has the next number.
	// +optional
	Dropped int64 `json:"dropped,omitempty"`
	// partial is true if the add-on had content before the first record.
	// +optional
	Partial bool `json:"partial,omitempty"`
	// rejected has up to 384 digests from dropped records whose content was never healthy, oldest first, in the format
	// of a record's digests.
	// +kubebuilder:validation:MaxLength=4096
	// +optional
	Rejected string `json:"rejected,omitempty"`
	// records lists up to 50 versions, oldest first. It is empty if the content has too many inputs to record.
	// +kubebuilder:validation:MaxItems=50
	// +listType=atomic
	// +optional
	Records []ContentRecord `json:"records,omitempty"`
}

// ContentRecord is one version of an add-on's content.
type ContentRecord struct {
	// digests has 8 bytes for each input, in base64: 4 for its name and 4 for its value. The last record lists all
	// inputs. Each other record lists those in which it differs from the next.
	// +kubebuilder:validation:MaxLength=32768
	// +optional
	Digests string `json:"digests,omitempty"`
	// at is when the add-on was given this content.
	// +required
	At metav1.Time `json:"at"`
	// commit has the first digits of the GitSync's commit that brought this content, in status.content.
	// +kubebuilder:validation:MaxLength=12
	// +optional
	Commit string `json:"commit,omitempty"`
	// changedBy has the first digits of the commit that made the change, if that is an earlier one than commit.
	// +kubebuilder:validation:MaxLength=12
	// +optional
	ChangedBy string `json:"changedBy,omitempty"`
	// attempted is true once a sync of this content has started.
	// +optional
	Attempted bool `json:"attempted,omitempty"`
	// failed is true if the add-on was in the phase Error or Blocked with this content.
	// +optional
	Failed bool `json:"failed,omitempty"`
	// hash is the hash, in status.releases, of the releases that had this content.
	// +kubebuilder:validation:MaxLength=128
	// +optional
	Hash string `json:"hash,omitempty"`
	// healthySeconds is the longest time for which such a release had been healthy when an upgrade replaced it. It is
	// cleared if such a release fails, or if a rollback undoes it.
	// +optional
	HealthySeconds int64 `json:"healthySeconds,omitempty"`
}

// fit drops the oldest records that exceed the limits, and returns the JSON size of the history.
func (h *ContentHistory) fit(bytes int) int {
	if h == nil {
		return 0
	}
	h.Chart, h.SourceCommit = truncate(h.Chart, reasonBytes), truncate(h.SourceCommit, nameBytes)
	h.Render = truncate(h.Render, nameBytes)
	fitting := last(h.Records, maxContentRecords, bytes)
	rejected, _ := base64.StdEncoding.DecodeString(h.Rejected) // only Fairlead writes the digests
	for _, dropped := range h.Records[:len(h.Records)-len(fitting)] {
		h.Partial = true
		h.Dropped++

		if dropped.HealthySeconds == 0 {
			digests, _ := base64.StdEncoding.DecodeString(dropped.Digests)
			rejected = append(rejected, digests...)
		}
	}
	h.Records, h.Rejected = fitting, base64.StdEncoding.EncodeToString(rejected[max(len(rejected)-rejectedBytes, 0):])
	return size(h)
}
