package console

import "net/url"

// runLink names a workflow on a page. URL is "" if no Temporal UI is configured.
type runLink struct{ ID, URL string }

// workflowLink returns the target of an object's Workflow button, or "" if no Temporal UI is configured. The run is
// looked up only when the button is pressed, so that pages do not depend on Temporal.
func (c *console) workflowLink(id string) string {
	if c.TemporalUI.URL == "" {
		return ""
	}
	return "/workflow?id=" + url.QueryEscape(id)
}

// openWorkflow redirects to the Temporal UI's page of the workflow's last operation, or a later run that did something.
func openWorkflow(r *request) error {
	id := r.Form.Get("id")
	if id == "" || r.console.TemporalUI.URL == "" {
		return errNotFound
	}

	// The ID of an object's workflow has the object's UID, which only a user who may see the object knows.
	return r.redirect(r.console.TemporalUI.Workflow(r.console.LastRun(r.Context(), id)))
}
