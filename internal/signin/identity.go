package signin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"example.com/fairlead/internal/pkg/text"
)

// maxName limits the length of a signed-in person's name. When the person approves an add-on's plan, the name is
// recorded in a field that holds at most 253 bytes.
const maxName = 200

// person is the signed-in user, as stored in the session cookie.
type person struct {
	Name   string
	Groups []string
}

// claims holds the claims of an ID token or of a UserInfo response.
type claims map[string]json.RawMessage

// identify redeems an authorization code, and returns the name and groups of the person who signed in.
func (c *Client) identify(ctx context.Context, p pendingAttempt, code string) (person, error) {
	provider, err := c.discover(ctx)
	if err != nil {
		return person{}, err
	}
	token, err := c.oauth(provider).Exchange(ctx, code, oauth2.VerifierOption(p.Verifier))
	if err != nil {
		return person{}, exchangeError(err)
	}
	found, err := c.verify(ctx, provider, token, p.Nonce)
	if err != nil {
		return person{}, fmt.Errorf("%w: invalid ID token: %w", ErrRejected, err)
	}
	// In the authorization code flow, a provider may leave the requested claims out of the ID token. In that case,
	// read them from the UserInfo endpoint.
	incomplete := found.list(c.config.GroupsClaim) == nil || found.text(cmp.Or(c.config.NameClaim, "email")) == ""
	if incomplete && provider.UserInfoEndpoint() != "" {
		if err := found.addUserInfo(ctx, provider, token); err != nil && found.list(c.config.GroupsClaim) == nil {
			return person{}, fmt.Errorf("read the groups from the UserInfo endpoint: %.300s", err.Error())
		}
	}
	return person{found.name(c.config.NameClaim), found.list(c.config.GroupsClaim)}, nil
}

// exchangeError converts an error from the token endpoint. It omits the response body, which may echo the
// request's secrets.
func exchangeError(err error) error {
	refused, ok := errors.AsType[*oauth2.RetrieveError](err)
	switch {
	case !ok:
		return fmt.Errorf("redeem the code: %w", err)
	case refused.ErrorCode == "invalid_grant":
		return ErrStale
	case refused.ErrorCode == "":
		return fmt.Errorf("redeem the code: the provider answered %s", refused.Response.Status)
	}
	return fmt.Errorf("%w: the provider answered %.100s; check the client ID, the client secret and the redirect URL", ErrRejected, refused.ErrorCode)
}

func (c *Client) verify(ctx context.Context, provider *oidc.Provider, token *oauth2.Token, nonce string) (found claims, err error) {
	raw, _ := token.Extra("id_token").(string)
	id, err := provider.Verifier(&oidc.Config{ClientID: c.config.ClientID, Now: c.config.Now}).Verify(ctx, raw)
	if err != nil {
		return nil, err
	}
	if err := id.Claims(&found); err != nil {
		return nil, err
	}
	switch party := found.text("azp"); {
	case id.Nonce != nonce:
		return nil, errors.New("its nonce belongs to another sign-in")
	case party != "" && party != c.config.ClientID:
		return nil, fmt.Errorf("it was issued to the client %q", party)
	case id.Subject == "":
		return nil, errors.New("it has no subject")
	}
	return found, nil
}

// admit returns ErrNoAccess unless the person is in a group that the configuration maps to a scope (a set of
// permissions). It removes the unmapped groups from who.Groups, because the full list might not fit in the session
// cookie.
func (c *Client) admit(who *person) error {
	total := len(who.Groups)
	who.Groups = slices.DeleteFunc(who.Groups, func(group string) bool { return len(c.config.Groups[group]) == 0 })
	switch {
	case total == 0:
		return fmt.Errorf("%w: the provider sent no groups for %s in the claim %q; ask an administrator for access", ErrNoAccess, who.Name, c.config.GroupsClaim)
	case len(who.Groups) == 0:
		return fmt.Errorf("%w: none of the groups of %s is mapped to a scope; ask an administrator for access", ErrNoAccess, who.Name)
	}
	return nil
}

// addUserInfo adds the claims that the ID token lacks.
func (c claims) addUserInfo(ctx context.Context, provider *oidc.Provider, token *oauth2.Token) error {
	info, err := provider.UserInfo(ctx, oauth2.StaticTokenSource(token))
	if err != nil {
		return err
	}
	if info.Subject != c.text("sub") {
		return errors.New("it describes another user than the ID token")
	}
	var more claims
	err = info.Claims(&more)
	for name, value := range more {
		if c[name] == nil {
			c[name] = value
		}
	}
	return err
}

// name returns the person's name, sanitized for use as a commit author and on one line of a commit message.
func (c claims) name(claim string) string {
	name := c.text(claim)
	// If no name claim is configured, use the email address. Skip an unverified address, which could be anyone's.
	if unverified := strings.Trim(string(c["email_verified"]), `"`) == "false"; claim == "" && !unverified {
		name = c.text("email")
	}
	printable := strings.Map(func(r rune) rune {
		if !unicode.IsPrint(r) || r == '<' || r == '>' {
			return '?'
		}
		return r
	}, cmp.Or(name, c.text("preferred_username"), c.text("sub")))
	return text.Head(printable, maxName, "…")
}

// text returns the value of a string claim, or "" if the claim is missing or has another type.
func (c claims) text(claim string) (s string) {
	_ = json.Unmarshal(c.find(claim), &s)
	return s
}

// list returns the values of a claim that is a string or an array of strings, and otherwise nil.
func (c claims) list(claim string) (all []string) {
	if one := c.text(claim); one != "" {
		return []string{one}
	}
	if json.Unmarshal(c.find(claim), &all) != nil {
		return nil
	}
	return all
}

// find returns the raw value of a claim. It first looks up the whole string as one name, which may contain dots.
// If there is no such claim, it treats the string as a path into nested objects, such as realm_access.roles.
func (c claims) find(claim string) json.RawMessage {
	first, rest, nested := strings.Cut(claim, ".")
	var inner claims
	if c[claim] != nil || !nested || json.Unmarshal(c[first], &inner) != nil {
		return c[claim]
	}
	return inner.find(rest)
}
