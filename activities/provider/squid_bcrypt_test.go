package provider_test

import (
	"bytes"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/crypto/bcrypt"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/squid"
	"example.com/fairlead/internal/proxies/secrets"
)

func TestUserDataIsTheSameOnEveryAttempt(t *testing.T) {
	password := strings.Repeat("pä", 24) // 72 bytes, the limit
	render := func(name string) []byte {
		data, err := squid.UserData(provider.Request{ID: provider.ID{Name: name}, Credentials: &secrets.Credentials{Username: "crawler", Password: password}}, squid.Access{}, true)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	first, hash := render("proxy-a"), regexp.MustCompile(`\$2a\$\S+`)
	if again := render("proxy-a"); !bytes.Equal(first, again) {
		t.Errorf("the user data changed from\n%s\nto\n%s", first, again)
	}
	if bytes.Equal(hash.Find(first), hash.Find(render("proxy-b"))) {
		t.Error("two instances have the same salt")
	}
	if err := bcrypt.CompareHashAndPassword(hash.Find(first), []byte(password)); err != nil {
		t.Errorf("hash %s: %v", hash.Find(first), err)
	}
}
