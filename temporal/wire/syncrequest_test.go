package wire

import (
	"strings"
	"testing"

	commonpb "go.temporal.io/api/common/v1"
	"go.temporal.io/sdk/converter"
)

func TestSyncRequestWithAHashNamesOnlyThatPlan(t *testing.T) {
	hash := strings.Repeat("0v", 26)
	expand := strings.NewReplacer("HASH", hash, "UPPER", strings.ToUpper(hash), "OTHER", strings.Repeat("a", 52), "COMMIT", strings.Repeat("f", 40))

	for input, want := range map[string]SyncInput{
		`null`:                                       {},
		`{}`:                                         {},
		`{"who": "ann"}`:                             {Who: "ann"},
		`{"Plan": "HASH"}`:                           {Plan: hash},
		`{"planHash": "HASH"}`:                       {Plan: hash, Unknown: "planHash"},
		`{"plan": "", "x": "UPPER"}`:                 {Plan: hash, Unknown: "x"},
		`{"status": {"plan": ["HASH"]}}`:             {Plan: hash, Unknown: "status"},
		`{"note": "read\nHASH"}`:                     {Plan: hash, Unknown: "note"},
		`{"note": "plan_HASH"}`:                      {Plan: hash, Unknown: "note"},
		`{"who": "HASH"}`:                            {Plan: hash, Who: hash},
		`"HASH"`:                                     {Plan: hash},
		`{"plan_hash": "0v0v"}`:                      {Plan: "0v0v", Unknown: "plan_hash"},
		`{"plan": "HASH", "previous": "OTHER"}`:      {Plan: hash, Unknown: "previous"},
		`{"commit": "COMMIT", "refusal": "x"}`:       {Unknown: "commit, refusal"},
		`{"a": "HASH", "b": "OTHER"}`:                {Unknown: "a, b", Refusal: "it has"},
		`{"plan": 7}`:                                {Refusal: "its in"},
		`{"approve": "yes"}`:                         {},
		`{"approve": "HASH"}`:                        {Plan: hash},
		`{"approved": true, "dryRun": false}`:        {},
		`{"approve": false}`:                         {Refusal: "approv"},
		`{"approve": null}`:                          {Refusal: "approv"},
		`{"plan": "HASH", "Approved": "no"}`:         {Plan: hash, Refusal: "Approv"},
		`{"approve": true, "dryRun": true}`:          {Refusal: "a dry "},
		`{"dry_run": "server"}`:                      {Refusal: "a dry "},
		`{"plan": "", "who": "me"}`:                  {Who: "me", Refusal: "plan i"},
		`{"plan": null}`:                             {Refusal: "plan i"},
		`{"planHash": ""}`:                           {Unknown: "planHash", Refusal: "planHa"},
		`{"id": "5iarit7aka3f"}`:                     {Plan: "5iarit7aka3f", Unknown: "id"},
		`{"a": "c43d644b12ef", "b": "installation"}`: {Unknown: "a, b"},
		`"now"`: {Refusal: "its in"},
	} {
		payload := commonpb.Payload{Metadata: map[string][]byte{"encoding": []byte("json/plain")}, Data: []byte(expand.Replace(input))}
		got := ParseSync(converter.NewRawValue(&payload))
		got.Refusal = got.Refusal[:min(len(got.Refusal), 6)]

		if got != want {
			t.Errorf("%s = %+v, want %+v", input, got, want)
		}
	}

	if got := ParseSync(SyncPayload{}); got != (SyncInput{}) {
		t.Errorf("no input = %+v, want a request for the pending plan", got)
	}
}
