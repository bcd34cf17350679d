package promotion

import (
	"encoding/base64"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	addons "example.com/fairlead/api/addons/v1alpha1"
)

// The names of some inputs, or their prefixes.
const (
	// ChartInput holds a chart's version, ChartDigestInput its digest, and ChartFileInput a file of a chart in git.
	ChartInput       = "the version of chart "
	ChartDigestInput = "helm.digest"
	ChartFileInput   = "chart/"
	// ArtifactInput holds the digest of source.oci. It makes each artifact a version, even one with the same files.
	ArtifactInput = "oci.digest"
	// ValuesInput holds one of a chart's values. Of several with one name, only one is in effect.
	ValuesInput = "values."
)

// IsChartInput reports whether the input with a name is the version or a file of a chart.
func IsChartInput(name string) bool {
	return strings.HasPrefix(name, ChartInput) || strings.HasPrefix(name, ChartFileInput)
}

// Digest identifies one input of an add-on, such as a value or a file. Its upper half is a hash of the input's name,
// and its lower half a hash of the value.
type Digest uint64

// Narrowed returns d with only the first byte of its value's hash. One byte cannot confirm the guess of a weak
// password, because one in 256 of all guesses has it.
func (d Digest) Narrowed() Digest { return d &^ 0xffffff }

func (d Digest) name() uint32 { return uint32(d >> 32) }

func (d Digest) value() uint32 { return uint32(d & 0xffffffff) }

// Content is the set of an add-on's inputs. It may have several values for one name, as when an overlay overrides
// its base.
type Content = sets.Set[Digest]

// Names is a set of the upper halves of digests.
type Names = sets.Set[uint32]

// Differing returns the names of the inputs in which two contents differ.
func Differing(a, b Content) Names { return namesOf(a.SymmetricDifference(b)) }

// Inputs maps each digest of some content to the name of its input.
type Inputs map[Digest]string

// Named returns the sorted names of those inputs whose digests have one of the given upper halves.
func (in Inputs) Named(names Names) []string {
	found := sets.New[string]()

	for digest, name := range in {
		if names.Has(digest.name()) {
			found.Insert(name)
		}
	}

	return sets.List(found)
}

// Version is a record of a ContentHistory, with its content decoded.
type Version struct {
	addons.ContentRecord

	Content Content
}

// Versions decodes a history, which may be nil. The oldest version is first.
func Versions(h *addons.ContentHistory) []Version {
	if h == nil {
		return nil
	}
	out := make([]Version, len(h.Records))
	var content Content
	for i, record := range slices.Backward(h.Records) {
		content = content.SymmetricDifference(Decode(record.Digests))
		out[i] = Version{record, content}
	}
	return out
}

// Append adds content to a history, unless the last record already has it.
func Append(h *addons.ContentHistory, content Content, at time.Time) {
	if n := len(h.Records); n > 0 {
		difference := Decode(h.Records[n-1].Digests).SymmetricDifference(content)
		if len(difference) == 0 {
			return
		}
		h.Records[n-1].Digests = Encode(difference)
	}
	h.Records = append(h.Records, addons.ContentRecord{Digests: Encode(content), At: metav1.NewTime(at.Truncate(time.Second))})
}

// Encode returns content in the format of ContentRecord.Digests.
func Encode(content Content) string {
	var data []byte
	for _, d := range sets.List(content) {
		data = binary.BigEndian.AppendUint64(data, uint64(d))
	}
	return base64.StdEncoding.EncodeToString(data)
}

// Decode is the inverse of Encode.
func Decode(text string) Content {
	data, _ := base64.StdEncoding.DecodeString(text) // only Fairlead writes the text
	content := Content{}
	for ; len(data) >= 8; data = data[8:] {
		content.Insert(Digest(binary.BigEndian.Uint64(data)))
	}
	return content
}

// Rewrite replaces the content of each version in a history.
func Rewrite(h *addons.ContentHistory, change func(Content) Content) {
	var next Content
	for i, v := range slices.Backward(Versions(h)) {
		content := change(v.Content)
		h.Records[i].Digests = Encode(content.SymmetricDifference(next))
		next = content
	}
}

// Narrow shortens the digests in a history that have the name of one of the credentials, unless they are in current.
func Narrow(h *addons.ContentHistory, credentials, current Content) {
	names := namesOf(credentials)
	Rewrite(h, func(content Content) Content {
		out := Content{}
		for d := range content {
			if names.Has(d.name()) && !current.Has(d) {
				d = d.Narrowed()
			}
			out.Insert(d)
		}
		return out
	})
}

// Forget removes the digests from a history that have the name of one of the secrets, unless they are in public.
func Forget(h *addons.ContentHistory, secrets, public Content) {
	names := namesOf(secrets)
	forgotten := func(d Digest, _ sets.Empty) bool { return names.Has(d.name()) && !public.Has(d) }

	Rewrite(h, func(content Content) Content {
		out := content.Clone()
		maps.DeleteFunc(out, forgotten)

		return out
	})

	// Decode would lose the order, which decides what is dropped next.
	rejected, _ := base64.StdEncoding.DecodeString(h.Rejected) // only Fairlead writes the text

	var retained []byte

	for ; len(rejected) >= 8; rejected = rejected[8:] {
		if !forgotten(Digest(binary.BigEndian.Uint64(rejected)), sets.Empty{}) {
			retained = append(retained, rejected[:8]...)
		}
	}

	h.Rejected = base64.StdEncoding.EncodeToString(retained)
}

func namesOf(content Content) sets.Set[uint32] {
	names := sets.New[uint32]()
	for d := range content {
		names.Insert(d.name())
	}
	return names
}
