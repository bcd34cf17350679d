package providertype

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

func TestEachBlockIsTheFieldNamedAfterItsType(t *testing.T) {
	for name, b := range Blocks {
		var template crawl.ProxyTemplateSpec
		var got, want crawl.ProxySpec
		for _, into := range []any{&template, &want} {
			if err := json.Unmarshal(fmt.Appendf(nil, "{%q: {}}", name), into); err != nil {
				t.Fatal(err)
			}
		}
		b.Copy(&got, &template)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: Copy (-want +got):\n%s", name, diff)
		}
		if !b.Clear(&got) || b.Clear(&got) {
			t.Errorf("%s: Clear must report true once, and then false", name)
		}
	}
}

func TestUsedFieldsAreThoseOfRelease040(t *testing.T) {
	for name, want := range map[string][]string{
		"process": nil, "kubernetes": {"kubernetes"}, "gcp": {"cloudInit", "gcp"}, "kvm": {"cloudInit", "kvm"}, "unknown": nil,
	} {
		if diff := cmp.Diff(want, UsedFields[string](name)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestNewBlockIsHashedOnlyWhenSet(t *testing.T) {
	b := Named("kvm").Block.(block[crawl.KVMSettings])
	b.hashedIfUnset = false
	if got, err := b.AppendHashed(nil, &crawl.ProxySpec{}); len(got) != 0 || err != nil {
		t.Errorf("unset block = %s, %v, want nothing", got, err)
	}
	if got, err := b.AppendHashed(nil, &crawl.ProxySpec{KVM: &crawl.KVMSettings{Host: "kvm1"}}); len(got) != 0 || err != nil {
		t.Errorf("block with only a place = %s, %v, want nothing", got, err)
	}
	spec := crawl.ProxySpec{KVM: &crawl.KVMSettings{Host: "kvm1", CPUs: 2}}
	if got, err := b.AppendHashed(nil, &spec); string(got) != `"KVM":{"cpus":2},` || spec.KVM.Host != "kvm1" {
		t.Errorf("set block = %s, %v, and the spec's host is now %q", got, err, spec.KVM.Host)
	}
}

// Validation rules and the chart's schema cannot read the descriptions, so they list the types themselves.
func TestRulesAndChartNameEveryBlock(t *testing.T) {
	for file, pattern := range map[string]string{
		"api/crawl/v1alpha1/proxy_types.go":         `rule=".*\.kvm\).*?",`,
		"api/crawl/v1alpha1/pool_types.go":          `rule=".*\.kvm\).*?",`,
		"deploy/charts/fairlead/values.schema.json": `"enum": .*"kvm".*`,
	} {
		text, err := os.ReadFile("../../../" + file)
		lists := regexp.MustCompile(pattern).FindAllString(string(text), -1)
		if len(lists) == 0 {
			t.Errorf("%s has no list of provider types (error: %v)", file, err)
		}
		for _, list := range lists {
			for name := range Blocks {
				if !strings.Contains(list, name) {
					t.Errorf("%s: add %s to %s", file, name, list)
				}
			}
		}
	}
}
