package fileutil

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
)

const sharedSuffix = ", together with the YAML that was read before it"

var (
	smallLimit = YAMLLimit{bytes: 1 << 20, values: 5000}

	// Each of these fits smallLimit once, but not twice.
	expanding = []byte("a: &a " + strings.Repeat("x", 10_000) + "\nb: [" + strings.Repeat("*a,", 60) + "]")
	longList  = []byte(strings.Repeat("- a\n", 3000))
)

func TestTextsShareABudget(t *testing.T) {
	json := []byte(`["\ud83d\ude00"` + strings.Repeat(",1", 3000) + "]")

	for name, c := range map[string]struct {
		budget *YAMLBudget
		texts  [][]byte
		want   []bool
	}{
		"bytes, of which a refused text uses none": {smallLimit.Budget(), [][]byte{expanding, expanding, longList}, []bool{true, false, true}},
		"values":                       {smallLimit.Budget(), [][]byte{longList, longList}, []bool{true, false}},
		"JSON that is not YAML":        {smallLimit.Budget(), [][]byte{json, json}, []bool{true, false}},
		"only what aliases add":        {smallLimit.BudgetBeyond(AnyLength), [][]byte{longList, longList, expanding, expanding}, []bool{true, true, true, false}},
		"only what exceeds the length": {smallLimit.BudgetBeyond(1000), [][]byte{longList, longList, longList}, []bool{true, true, false}},
	} {
		var fits []bool
		for _, text := range c.texts {
			fits = append(fits, c.budget.Read(text).Err == nil)
		}

		if !slices.Equal(fits, c.want) {
			t.Errorf("%s: fits = %v, want %v", name, fits, c.want)
		}
	}
}

func TestCheckAllNamesTheTextThatDoesNotFit(t *testing.T) {
	for want, texts := range map[string][][]byte{
		"0 <nil>":                               {expanding, longList},
		"1 it exceeds the limit of 5000 values": {nil, slices.Concat(longList, longList)},
		"1 it exceeds the limit of 5000 values" + sharedSuffix:                   {longList, longList},
		"2 it exceeds the limit of 1 MiB after expanding aliases" + sharedSuffix: {expanding, []byte("[&a a, *a, @"), expanding},
	} {
		index, err := smallLimit.CheckAll(texts)
		if got := fmt.Sprint(index, " ", err); got != want {
			t.Errorf("CheckAll = %s, want %s", got, want)
		}
	}
}

func TestARefusedTextIsNotDecoded(t *testing.T) {
	text := smallLimit.Read(slices.Concat(longList, longList))
	_, jsonErr := text.JSON()
	_, strictErr := text.StrictJSON()
	_, decoderErr := text.Decoder()

	var value any

	for i, err := range []error{
		jsonErr, strictErr, decoderErr,
		text.Unmarshal(&value), text.UnmarshalStrict(&value), text.UnmarshalV2(&value), text.UnmarshalV2Strict(&value), text.UnmarshalV3(&value),
	} {
		if !errors.Is(err, ErrYAMLLimit) || value != nil {
			t.Errorf("decoder %d: error = %v, decoded = %t; want the limit's error and no value", i, err, value != nil)
		}
	}
}
