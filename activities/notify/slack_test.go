package notify

import (
	"strings"
	"testing"

	"example.com/fairlead/temporal/wire"
)

func TestSlackGetsNoControlCharacters(t *testing.T) {
	got := slackMessageOf(wire.Notification{Name: "a\nb", Message: "one\x1b[2J\ntwo\u202e"}).Text
	if want := "`a b`\n```\none\ufffd[2J\ntwo\ufffd\n```"; !strings.Contains(got, want) {
		t.Errorf("text = %q, want it to contain %q", got, want)
	}
}
