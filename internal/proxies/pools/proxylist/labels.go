package proxylist

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

var (
	errLabel = errors.New("this looks like a total or a note; if it is a proxy, give its scheme, as in http://host:port")

	// labels are words that precede a number in spreadsheets and exports. Other scripts are not valid host names.
	labels = strings.Fields(`total totals subtotal grandtotal sum count average avg min max rows lines entries items proxies ips page
		summe gesamt gesamtsumme gesamtergebnis ergebnis anzahl totale totaal somme somma soma suma summa razem celkem toplam jumlah
		expires expiry expired valid updated created generated exported date year period version order invoice id plan price balance port ports`)
)

// bareWord is an entry such as "squid:3128" or "Total:2". Only the rest of the list shows whether it is a proxy.
type bareWord struct {
	item
	position int
}

// isBareWord reports whether e has a one-word host, no scheme and no login. Numbers are not a login, because a total
// row may have one in every column.
func (e item) isBareWord() bool {
	return e.Scheme == "" && !strings.ContainsAny(e.Host, ".:") && e.Host != "localhost" && !strings.ContainsFunc(e.Username+e.Password, unicode.IsLetter)
}

// addBareWords adds the deferred entries, except those that are evidently labels. It warns of the others if the
// rest of the list has addresses or full names. In such a list, a port below 800 other than 80 and 443 marks a label.
func (p *parser) addBareWords() {
	qualified := slices.ContainsFunc(p.list.Entries, func(e Entry) bool { return hostRank(e.Host) > 0 })
	isLabel := func(w bareWord) bool { return slices.Contains(labels, w.Host) }
	// A list of nothing but labels is left to IsErrorMessage.
	hasProxy := len(p.list.Entries) > 0 || slices.ContainsFunc(p.bareWords, func(w bareWord) bool { return !isLabel(w) })
	for _, w := range p.bareWords {
		p.position = w.position
		unusualPort := w.Port < 800 && w.Port != 80 && w.Port != 443
		if hasProxy && isLabel(w) || qualified && unusualPort {
			p.accept(w.item, errLabel)
			continue
		}
		if qualified && p.list.Doubtful == "" {
			p.list.Doubtful = fmt.Sprintf("%s %d has a one-word host, unlike others: remove it if it is a total or a note, or else give its scheme", p.unit, w.position)
		}
		p.accept(w.item, nil)
	}
}
