package client

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Severities of an Attention item.
const (
	// SeverityFailure means that something does not work.
	SeverityFailure = "Failure"
	// SeverityWarning means that something waits for a decision, or will fail without intervention.
	SeverityWarning = "Warning"
)

// Attention is one thing that needs a person.
type Attention struct {
	// Type is the type of the notification about it, such as sync-failed.
	Type     string `json:"type"`
	Severity string `json:"severity"`
	Title    string `json:"title"`
	// Kind is Addon, GitSync, ProxyPool, Proxy, Provider, Site, Component, Certificate, Token, Receiver or Workflow.
	Kind      string    `json:"kind"`
	Namespace string    `json:"namespace,omitempty"`
	Name      string    `json:"name"`
	Message   string    `json:"message,omitempty"`
	Since     time.Time `json:"since,omitzero"`
	// NextAttempt is the time of the next automatic attempt. If that time is not known, Retry describes the
	// schedule. Without either, nothing changes until a person acts.
	NextAttempt time.Time `json:"nextAttempt,omitzero"`
	Retry       string    `json:"retry,omitempty"`
	// Remedy says what to do. Commands are in backticks.
	Remedy string `json:"remedy,omitempty"`
	// Page is the path of the console's page that has the details and the buttons.
	Page string `json:"page"`
	// Commit is the commit that caused the problem, if that is known.
	Commit *CommitRef `json:"commit,omitempty"`
}

// Subject returns the kind and name of what the item is about.
func (a Attention) Subject() string {
	return a.Kind + " " + strings.TrimPrefix(a.Namespace+"/"+a.Name, "/")
}

// CommitRef is a git commit that changed an add-on.
type CommitRef struct {
	ID      string `json:"id"`
	Author  string `json:"author,omitempty"`
	Subject string `json:"subject,omitempty"`
	// URL is the commit's page on its git host, if it has one.
	URL string `json:"url,omitempty"`
	// Reported says whether the commit has a status that tells its author the outcome.
	Reported string `json:"reported,omitempty"`
}

// String describes the commit in one line.
func (c CommitRef) String() string {
	line := fmt.Sprintf("%.7s", c.ID)
	if c.Author != "" {
		line += fmt.Sprintf(" %q by %s", c.Subject, c.Author)
	}
	return strings.TrimSpace(line + " " + c.URL)
}

// Attention lists what needs a person and the token may view: failures first, and then the oldest first.
func (c *Client) Attention(ctx context.Context) ([]Attention, error) {
	var reply struct{ Items []Attention }
	if err := c.doInto(ctx, call{method: http.MethodGet, path: "/v1/attention"}, &reply); err != nil {
		return nil, fmt.Errorf("list what needs attention: %w", err)
	}
	return reply.Items, nil
}
