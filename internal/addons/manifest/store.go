package manifest

import (
	"bytes"
	"encoding/json"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kjson "sigs.k8s.io/json"
)

// storedSet is the persistent form of a Set. It must stay backward compatible.
type storedSet struct {
	Objects []storedObject `json:"objects,omitempty"`
	Hooks   []storedHook   `json:"hooks,omitempty"`
	Skipped []ID           `json:"skipped,omitempty"`

	Sensitive [][]byte          `json:"sensitive,omitempty"`
	Inflated  map[string]string `json:"inflated,omitempty"`
}

type storedObject struct {
	Source string         `json:"source,omitempty"`
	CRD    bool           `json:"crd,omitempty"`
	Shared bool           `json:"shared,omitempty"`
	Object map[string]any `json:"object"`

	Warning   string `json:"warning,omitempty"`
	Generated string `json:"generated,omitempty"`
	Folder    bool   `json:"folder,omitempty"`

	Derived        json.RawMessage `json:"derived,omitempty"`
	GeneratedMarks json.RawMessage `json:"generatedMarks,omitempty"`
}

type storedHook struct {
	storedObject

	Events         []Event        `json:"events"`
	Weight         int            `json:"weight,omitempty"`
	DeletePolicies []DeletePolicy `json:"deletePolicies"`
	LogPolicies    []LogPolicy    `json:"logPolicies,omitempty"`
}

// Encode serializes a set as deterministic JSON.
func Encode(set Set) ([]byte, error) {
	stored := storedSet{Skipped: set.Skipped, Sensitive: set.Sensitive, Inflated: set.Inflated}
	for _, o := range set.Objects {
		stored.Objects = append(stored.Objects, store(o))
	}
	for _, h := range set.Hooks {
		stored.Hooks = append(stored.Hooks, storedHook{
			storedObject: store(h.Object), Events: h.Events, Weight: h.Weight,
			DeletePolicies: h.DeletePolicies, LogPolicies: h.LogPolicies,
		})
	}
	var out bytes.Buffer
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(stored); err != nil {
		return nil, fmt.Errorf("encode a rendered set: %w", err)
	}
	return out.Bytes(), nil
}

// Decode reads what Encode wrote. Integers come back as int64.
func Decode(data []byte) (Set, error) {
	var stored storedSet
	if err := kjson.UnmarshalCaseSensitivePreserveInts(data, &stored); err != nil {
		return Set{}, fmt.Errorf("decode a rendered set: %w", err)
	}
	set := Set{Skipped: stored.Skipped, Sensitive: stored.Sensitive, Inflated: stored.Inflated}
	for i, s := range stored.Objects {
		o, err := s.restore()
		if err != nil {
			return Set{}, fmt.Errorf("decode object %d of a rendered set: %w", i+1, err)
		}
		set.Objects = append(set.Objects, o)
	}
	for i, s := range stored.Hooks {
		o, err := s.restore()
		if err != nil {
			return Set{}, fmt.Errorf("decode hook %d of a rendered set: %w", i+1, err)
		}
		set.Hooks = append(set.Hooks, Hook{
			Object: o, Events: s.Events, Weight: s.Weight, DeletePolicies: s.DeletePolicies, LogPolicies: s.LogPolicies,
		})
	}
	return set, nil
}

func store(o Object) storedObject {
	return storedObject{
		Source: o.Source, CRD: o.CRD, Shared: o.Shared, Object: o.Object, Warning: o.Warning, Generated: o.Generated, Folder: o.Folder,
		Derived: json.RawMessage(o.Derived), GeneratedMarks: json.RawMessage(o.GeneratedMarks),
	}
}

// restore validates s and converts it to an Object. Without validation, a corrupt object could get the wrong ID.
// The live object would then appear to be no longer rendered, and would be pruned.
func (s storedObject) restore() (Object, error) {
	if err := validateObject(s.Object); err != nil {
		return Object{}, err
	}
	return Object{
		Unstructured: &unstructured.Unstructured{Object: s.Object}, Source: s.Source, CRD: s.CRD, Shared: s.Shared,
		Warning: s.Warning, Generated: s.Generated, Folder: s.Folder, Derived: string(s.Derived), GeneratedMarks: string(s.GeneratedMarks),
	}, nil
}
