package gateway

import (
	"encoding/base64"
	"encoding/hex"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"

	"example.com/fairlead/internal/pkg/testutil"
)

func TestVendorsEchoOfItsLoginIsWithheld(t *testing.T) {
	testutil.NeedsPrograms(t, "curl")

	logFile := must(os.Create(writeFile(t, "log", "")))
	t.Cleanup(func() { _ = logFile.Close() })
	w := newTestEnv(t, func(o *Options) { o.Log = slog.New(slog.NewTextHandler(logFile, nil)) })
	spellings := []string{"hunter2", base64.StdEncoding.EncodeToString([]byte("bob:hunter2")), hex.EncodeToString([]byte("hunter2")), "2retnuh"}
	echo := strings.Join(spellings, " ")
	w.add("a", strings.Replace(serveRaw(t, func(r rawRequest) string {
		status := "402 "
		if strings.Contains(r.head, "open.test") {
			status = "200 "
		} else if strings.Contains(r.head, "/unmarked") {
			status = "401 "
		}
		_, _ = io.WriteString(r.conn, "HTTP/1.1 "+status+echo+"\r\nX-Login: "+echo+"\r\nX-Hex: "+spellings[2]+"\r\nX-Exit: 192.0.2.1\r\n\r\n")
		if status != "200 " {
			_, _ = io.WriteString(r.conn, echo)
		}
		_ = r.conn.Close()
		return ""
	}), "//", "//bob:hunter2@", 1), 10)
	var seen []byte
	for _, request := range [][3]string{{"CONNECT", "shop.example:443", "(proxy: 402 Payment Required)"}, {"GET", shop, "HTTP/1.1 402"}, {"GET", secureShop, "HTTP 402"},
		{"GET", shop + "unmarked", "HTTP/1.1 401"}, {"CONNECT", "open.test:443", "X-Exit: 192.0.2.1"}} {
		response := must(io.ReadAll(w.write(anyProxy, request[0], request[1], "Connection: close\r\n\r\n")))
		if !strings.Contains(string(response), request[2]) {
			t.Errorf("%q lacks %q", response, request[2])
		}
		seen = append(seen, response...)
	}
	_ = exec.CommandContext(t.Context(), "curl", "--noproxy", "", "-x", "socks5h://"+anyProxy+"@"+w.address, shop).Run()
	logged := string(must(os.ReadFile(logFile.Name())))
	if !strings.Contains(logged, "HTTP 402") {
		t.Errorf("the log lacks the SOCKS failure: %s", logged)
	}
	for _, spelling := range spellings {
		if strings.Contains(string(seen)+logged, spelling) {
			t.Errorf("%q is in\n%s\n%s", spelling, seen, logged)
		}
	}
}
