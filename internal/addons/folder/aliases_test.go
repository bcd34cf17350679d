package folder

import (
	"strings"
	"testing"
)

func TestAliasLimitCountsOnlyExpansion(t *testing.T) {
	d := &buildFS{}
	half := "a: &a x\nb: *a\nc: [" + strings.Repeat("1,", maxAliasValues/2) + "1]\n"
	for range 3 {
		if err := d.checkAliases([]byte(half)); err != nil {
			t.Fatal(err)
		}
	}
	if err := d.checkAliases([]byte("a: &a [" + strings.Repeat("1,", maxAliasValues/2) + "1]\nb: [*a, *a]\n")); err == nil {
		t.Error("two aliases of half the limit were accepted")
	}
	if err := (&buildFS{}).checkAliases([]byte("x: &x [*x]\n")); err == nil {
		t.Error("a recursive alias was accepted")
	}
	if err := (&buildFS{}).checkAliases([]byte("if [ a ] && [ * ]: {")); err != nil {
		t.Errorf("a file that is not YAML was rejected: %v", err)
	}
}
