package conn

import (
	"log/slog"
	"strings"
	"testing"
)

func TestActivityErrorsAreLoggedAtInfoLevel(t *testing.T) {
	for level, want := range map[slog.Level]string{
		slog.LevelInfo: "level=INFO msg=\"Activity error.\" part=temporal\nlevel=ERROR msg=other part=temporal\n",
		slog.LevelWarn: "level=ERROR msg=other part=temporal\n",
	} {
		var out strings.Builder
		text := slog.NewTextHandler(&out, &slog.HandlerOptions{Level: level, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}})
		log := slog.New(demotingHandler{text}).With("part", "temporal")
		log.Error("Activity error.")
		log.Error("other")
		if out.String() != want {
			t.Errorf("at %s it logs:\n%s\nwant:\n%s", level, out.String(), want)
		}
	}
}
