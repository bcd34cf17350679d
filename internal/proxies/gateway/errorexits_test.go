package gateway

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestExitThatKeepsGettingAnErrorIsAvoided(t *testing.T) {
	for _, status := range []int{http.StatusUnauthorized, http.StatusNotFound, http.StatusUnavailableForLegalReasons} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
				s.addProxies(10, refusesUntil(time.Now().Add(time.Hour), status), "a")
				s.addProxies(10, servesAll, "b", "c")
				s.crawl(2 * time.Minute)

				// Three errors show the cause. The exit is tried again after 30 s, and after another 60.
				lost := slices.DeleteFunc(s.takeVisits(), func(v visit) bool { return v.proxy != "a" })
				equal(t, "lost pages", len(lost), 5)
			})
		})
	}
}

func TestMissingPagesMakeNoExitAvoided(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if strings.HasPrefix(r.URL.Path, "/missing") {
				w.WriteHeader(http.StatusNotFound)
			}
		}, "a", "b", "c")

		// Each proxy in turn gets two missing pages in a row, and later three.
		for page := range 540 {
			directory := "items/"
			if page%3 == page/9%3 && (page >= 270 || page%9 < 6) {
				directory = "missing/"
			}

			s.get(anyProxy, fmt.Sprint(directory, page))
		}

		requests := map[string]int{}
		for _, v := range s.takeVisits() {
			requests[v.proxy]++
		}

		equal(t, "requests", requests, map[string]int{"a": 180, "b": 180, "c": 180})
	})
}

func TestOneClientsWrongKeyMakesNoExitAvoided(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if r.Header.Get("Authorization") != "" {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}, "a", "b", "c")

		// The proxies take turns, so each gets the wrong key three times between two pages.
		var served []string

		for page := range 6 {
			served = append(served, s.get(anyProxy, fmt.Sprint(page)))

			for range 9 {
				s.getWith(anyProxy, "account", "Authorization: Bearer wrong")
			}
		}

		slices.Sort(served)
		equal(t, "proxies", served, []string{"a", "a", "b", "b", "c", "c"})
	})
}

func TestRowsOfMissingPagesMakeNoExitAvoided(t *testing.T) {
	inVirtualTime(t, "", func(t *testing.T, s *virtualSite) {
		s.addProxies(10, func(w http.ResponseWriter, r *http.Request, _ string) {
			if strings.HasPrefix(r.URL.Path, "/missing") {
				w.WriteHeader(http.StatusNotFound)
			}
		}, "a", "b", "c", "d", "e")

		// Each row of 24 missing pages has one that exists.
		for page := range 600 {
			directory := "items/"
			if page%60 >= 35 && page%60 != 47 {
				directory = "missing/"
			}

			s.get(anyProxy, fmt.Sprint(directory, page))
		}

		requests := map[string]int{}
		for _, v := range s.takeVisits() {
			requests[v.proxy]++
		}

		equal(t, "requests", requests, map[string]int{"a": 120, "b": 120, "c": 120, "d": 120, "e": 120})
	})
}
