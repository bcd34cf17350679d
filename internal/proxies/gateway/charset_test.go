package gateway

import (
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/unicode"
)

func TestBanRulesHonourTheCharset(t *testing.T) {
	for _, c := range []struct {
		contentType, declaration, text string
		encoding                       encoding.Encoding
	}{
		{"text/html; charset=windows-1251", "", "Доступ ограничен", charmap.Windows1251},
		{`text/html;Charset="KOI8-R"`, `<meta charset="windows-1251">`, "Доступ ограничен", charmap.KOI8R},
		{"text/html", strings.Repeat(" ", 900) + "<META charset=shift_jis>", "アクセス拒否", japanese.ShiftJIS},
		{"text/html", `<meta http-equiv="Content-Type" content="text/html; charset=cp1251">`, "Доступ", charmap.Windows1251},
		{"text/xml; charset=ISO-8859-2", `<?xml version="1.0" encoding="ISO-8859-2"?>`, "Dostęp", charmap.ISO8859_2},
		{"text/html", "", "Accès refusé", charmap.Windows1252},
		{"text/html", "", "Access denied", unicode.UTF16(unicode.BigEndian, unicode.UseBOM)},
		{"text/html; charset=iso-8859-1", "", "Доступ", unicode.UTF8},
	} {
		body := searchedBody{contentType: c.contentType, raw: must(c.encoding.NewEncoder().Bytes([]byte(c.declaration + "<h1>" + c.text + "</h1>")))}
		equal(t, c.contentType+" "+c.text, []bool{body.contains(c.text), body.contains(c.text + "é")}, []bool{true, false})
	}
	w := newTestEnvWith(t, "targets: [{target: shop.example, bans: [{body: Доступ}]}]")
	w.add("a", serveRaw(t, always(statusOK+"Content-Type: text/html; charset=windows-1251\r\nContent-Length: 6\r\n\r\n\xc4\xee\xf1\xf2\xf3\xef")), 10)
	w.stub("b", 10)
	w.expect(anyProxy, shop, "b", "b")
}
