package notify

import (
	"bytes"
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"example.com/fairlead/temporal/wire"
)

const formatJSON, formatSlack = "json", "slack"

// receiver is a webhook to which notifications are sent. Its settings come from a Secret.
type receiver struct {
	url    *url.URL
	format string
	key    []byte
	// types lists the alert types to deliver. Empty means all.
	types []string
}

// parseReceiver parses the data of a receiver's Secret. Its errors never quote that data.
func parseReceiver(data map[string][]byte) (r receiver, err error) {
	field := func(name string) string { return strings.TrimSpace(string(data[name])) }
	if r.url, err = url.Parse(field("url")); err != nil || r.url.Hostname() == "" || r.url.Scheme != "http" && r.url.Scheme != "https" {
		return r, errors.New("its key url must be an http:// or https:// URL")
	}
	r.types = strings.FieldsFunc(field("types"), func(c rune) bool { return c == ',' || unicode.IsSpace(c) })
	if known := slices.Sorted(maps.Keys(titles)); slices.ContainsFunc(r.types, func(t string) bool { return !slices.Contains(known, t) }) {
		return r, fmt.Errorf("its key types may list only %s", strings.Join(known, ", "))
	}
	if r.format = strings.ToLower(field("format")); r.format == "" && r.url.Hostname() == "hooks.slack.com" {
		r.format = formatSlack
	}
	switch r.format = cmp.Or(r.format, formatJSON); r.format {
	case formatJSON:
		r.key, err = signingKey(field("signingKey"))
	case formatSlack:
	default:
		err = errors.New("its key format must be json or slack")
	}
	return r, err
}

// signingKey decodes a key in the Standard Webhooks format, whsec_ followed by base64. Any other value is used
// as is.
func signingKey(value string) ([]byte, error) {
	key := []byte(value)
	if encoded, ok := strings.CutPrefix(value, "whsec_"); ok {
		var err error
		if key, err = base64.StdEncoding.DecodeString(encoded); err != nil {
			return nil, errors.New("its key signingKey must be base64 after whsec_")
		}
	}
	if len(key) == 0 {
		return nil, errors.New("add the key signingKey, or set the key format to slack")
	}
	return key, nil
}

func (r receiver) wants(n wire.Notification) bool {
	return len(r.types) == 0 || slices.Contains(r.types, n.Type)
}

func (r receiver) request(ctx context.Context, n wire.Notification, now time.Time) (*http.Request, error) {
	body, err := json.Marshal(n)
	if r.format == formatSlack {
		body, err = json.Marshal(slackMessageOf(n))
	}
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.url.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Fairlead")
	if r.format == formatJSON {
		timestamp := strconv.FormatInt(now.Unix(), 10)
		req.Header.Set("Webhook-Id", n.ID)
		req.Header.Set("Webhook-Timestamp", timestamp)
		req.Header.Set("Webhook-Signature", signature(r.key, n.ID, timestamp, body))
	}
	return req, nil
}

// signature returns the Webhook-Signature header, as defined by the Standard Webhooks specification.
func signature(key []byte, id, timestamp string, body []byte) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(id + "." + timestamp + "."))
	mac.Write(body)
	return "v1," + base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

type slackMessage struct {
	Text        string `json:"text"`
	UnfurlLinks bool   `json:"unfurl_links"`
}

// slackMessageOf formats n for Slack. It uses only the "text" field, which Mattermost and other
// Slack-compatible servers also display.
func slackMessageOf(n wire.Notification) slackMessage {
	label := "Open in Fairlead"
	if n.Type == approvalNeeded && !n.Resolved {
		label = "Review the changes"
	}
	name := strings.TrimPrefix(n.Namespace+"/"+n.Name, "/")
	text := fmt.Sprintf("*%s*: %s `%s`\n", title(n), n.Kind, escapeSlack(name))
	if n.Message != "" {
		text += "```\n" + escapeSlack(n.Message) + "\n```\n"
	}
	return slackMessage{Text: text + "<" + strings.ReplaceAll(n.URL, "|", "%7C") + "|" + label + ">"}
}

// escapeSlack makes text safe inside a code span or block. It escapes Slack's control characters, and breaks up
// bare mentions and URLs with a zero-width space.
func escapeSlack(text string) string {
	return strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;", "`", "'", "@", "@\u200b", "://", ":\u200b//").Replace(text)
}

func title(n wire.Notification) string {
	if n.Resolved {
		return titles[n.Type][1]
	}
	return titles[n.Type][0]
}
