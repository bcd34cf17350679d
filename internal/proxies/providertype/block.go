package providertype

import (
	"encoding/json"
	"fmt"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// Block accesses the settings of one provider type in a spec.
type Block interface {
	// Clear unsets the block, and reports whether it was set.
	Clear(spec *crawl.ProxySpec) bool
	// Copy sets the block to that of the template. Both then share its memory.
	Copy(spec *crawl.ProxySpec, from *crawl.ProxyTemplateSpec)
	// AppendHashed appends the block's member of the JSON object that provider.Hash digests, with a trailing comma.
	AppendHashed(object []byte, spec *crawl.ProxySpec) ([]byte, error)
	// HashedFields returns the fields of that member, by their names in the spec.
	HashedFields(spec *crawl.ProxySpec) (map[string]json.RawMessage, error)
}

type block[T any] struct {
	hashKey string
	// hashedIfUnset is for the blocks of release 0.1.0, whose hashes contain null for an unset block. Setting it
	// for another block would change every hash, and so replace every instance.
	hashedIfUnset bool
	inSpec        func(*crawl.ProxySpec) **T
	inTemplate    func(*crawl.ProxyTemplateSpec) *T
	// clearPlace unsets the fields that choose a place. They are not hashed, because an instance is retained for
	// as long as the spec allows its place.
	clearPlace func(*T)
}

func (b block[T]) Clear(spec *crawl.ProxySpec) bool {
	wasSet := *b.inSpec(spec) != nil
	*b.inSpec(spec) = nil
	return wasSet
}

func (b block[T]) Copy(spec *crawl.ProxySpec, from *crawl.ProxyTemplateSpec) {
	*b.inSpec(spec) = b.inTemplate(from)
}

func (b block[T]) AppendHashed(object []byte, spec *crawl.ProxySpec) ([]byte, error) {
	settings := b.hashed(spec)
	value, err := json.Marshal(settings)
	// A block that only chooses a place counts as unset, so that adding one replaces no instance.
	if !b.hashedIfUnset && (settings == nil || string(value) == "{}") {
		return object, nil
	}
	return fmt.Appendf(object, "%q:%s,", b.hashKey, value), err
}

func (b block[T]) HashedFields(spec *crawl.ProxySpec) (fields map[string]json.RawMessage, err error) {
	value, err := json.Marshal(b.hashed(spec))
	if err == nil {
		err = json.Unmarshal(value, &fields)
	}

	return fields, err
}

// hashed returns a copy of the block without the fields that choose a place, or nil if it is unset.
func (b block[T]) hashed(spec *crawl.ProxySpec) *T {
	settings := *b.inSpec(spec)
	if settings != nil {
		settings = new(*settings)
		b.clearPlace(settings)
	}

	return settings
}
