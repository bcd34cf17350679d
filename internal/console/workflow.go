package console

import "net/url"

// workflowLink returns the target of an object's Workflow button, or "" if no Temporal UI is configured. The run is
// looked up only when the button is pressed, so that pages do not depend on Temporal.
func (c *console) workflowLink(id string) string {
	if c.TemporalUI == "" {
		return ""
	}
	return "/workflow?id=" + url.QueryEscape(id)
}

// openWorkflow redirects to the Temporal UI's page of the workflow's last run that did something.
func openWorkflow(r *request) error {
	id := r.Form.Get("id")
	target := r.console.temporalURL("workflows", id)
	if id == "" || target == "" {
		return errNotFound
	}
	// The ID of an object's workflow has the object's UID, which only a user who may see the object knows.
	if run := r.console.LastRun(r.Context(), id); run != "" {
		// Name no tab. The UI then opens its timeline of the steps, which older versions do not have as a tab.
		target += "/" + url.PathEscape(run)
	}
	return r.redirect(target)
}
