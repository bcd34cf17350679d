package console

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"example.com/fairlead/api/client"
)

// editPage is the data of the edit page.
type editPage struct {
	client.Definition
	// Conflict is set if the file changed in git during the edit. It is the diff from the text in git to the
	// user's text.
	Conflict []diffLine
	// Changes is the diff that a commit would make, once the user has asked to review it.
	Changes []diffLine
}

// Digest identifies the text. The Commit button carries it, so that only a text whose diff was shown is committed.
func (e editPage) Digest() string { return fmt.Sprintf("%x", sha256.Sum256([]byte(e.YAML))) }

type revision struct {
	client.Revision
	// Diff is what rolling back to this revision would change.
	Diff []diffLine
}

// commit calls an API endpoint that creates a git commit. It then redirects to the path in next, where the page
// shows the commit ID or the proposal.
func (r *request) commit(method, path string, body any, next string) error {
	var done client.Commit
	if err := r.call(method, "/v1"+path, body, &done); httpErrorOf(err).Proposal != nil {
		return r.redirect(next)
	} else if err != nil {
		return err
	}

	return r.showCommitted(next, cmp.Or(done.Commit, "unchanged"), done.KnownReach())
}

func changeSetting(r *request) error {
	patch := map[string]bool{}
	for key := range r.PostForm {
		patch[key] = r.PostForm.Get(key) == "true"
	}

	// Suspend is for an emergency, so it must work without git.
	err := r.commit(http.MethodPatch, r.objectPath(), patch, r.objectPath())
	if err == nil || !patch["suspend"] || r.call(http.MethodPut, "/v1"+r.objectPath()+"/pause", nil, nil) != nil {
		return err
	}

	return r.showAddon(&httpError{status: httpErrorOf(err).status, Message: "The add-on is paused here instead, because the suspension could not be committed.\nCause: " + err.Error()})
}

func pauseAddon(r *request) error {
	if r.PostForm.Has("resume") {
		return r.act(http.MethodDelete, "/pause", nil, "resumed")
	}

	return r.act(http.MethodPut, "/pause", nil, "")
}

func editForm(r *request) error {
	var e editPage
	if err := r.get("/v1"+r.objectPath()+"/draft", &e.Definition); err != nil {
		return err
	}
	return r.show("edit", r.PathValue("name"), e, nil)
}

// saveEdit shows the diff of the edited definition, or commits a text that was reviewed. Unless the commit
// succeeds, it shows the form again with the user's text.
func saveEdit(r *request) error {
	e := editPage{Definition: client.Definition{File: r.PostForm.Get("file"), Version: r.PostForm.Get("version"), YAML: unixLines(r.PostForm.Get("yaml"))}}
	var err error
	if r.PostForm.Get("reviewed") == e.Digest() {
		err = r.commit(http.MethodPut, r.objectPath(), client.AddonPut{YAML: e.YAML, Version: e.Version}, r.objectPath())
		if err == nil {
			return nil
		}
	} else {
		e.Changes, err = r.reviewEdit(&e)
		if err == nil && e.Changes == nil {
			return r.redirect(r.objectPath() + "?done=unchanged")
		}
	}
	if httpErr := httpErrorOf(err); httpErr.Current != nil {
		e.Version, e.Conflict = httpErr.Current.Version, diffOf(httpErr.Current.YAML, e.YAML)
		httpErr.Message = "The file changed in git while you were editing, so nothing was committed. Merge the changes below into your text, then review it again."
	}
	return r.show("edit", r.PathValue("name"), e, err)
}

// reviewEdit validates the edit with a dry run, and returns its diff. It sets e.Proposal and e.Reach.
func (r *request) reviewEdit(e *editPage) ([]diffLine, error) {
	var trial client.Commit
	if err := r.call(http.MethodPut, "/v1"+r.objectPath(), client.AddonPut{YAML: e.YAML, Version: e.Version, DryRun: true}, &trial); err != nil {
		return nil, err
	}

	e.Reach = trial.KnownReach()

	var current client.Definition
	if err := r.get("/v1"+r.objectPath()+"/draft", &current); err != nil {
		return nil, err
	}

	e.Proposal = current.Proposal

	// If an earlier attempt pushed this text but failed to save its pull request, the user must be able to repeat it.
	if current.Version != e.Version {
		current = client.Definition{}
		_ = r.get("/v1"+r.objectPath()+"/definition", &current) // a proposed install has none
	}

	return diffOf(current.YAML, e.YAML), nil
}

func revisionList(r *request) error {
	var data struct {
		Current   client.Definition
		Revisions []revision
		// Commits is the start of the URL of a commit's page, or "".
		Commits string
	}
	if err := r.get("/v1"+r.objectPath()+"/definition", &data.Current); err != nil {
		return err
	}
	if err := r.get("/v1"+r.objectPath()+"/revisions", &data); err != nil {
		return err
	}
	var a client.AddonDetails
	if r.get("/v1"+r.objectPath(), &a) == nil && a.ChangedBy != nil {
		data.Commits = strings.TrimSuffix(a.ChangedBy.URL, a.ChangedBy.ID)
	}
	for i, rev := range data.Revisions {
		data.Revisions[i].Diff = diffOf(data.Current.YAML, rev.YAML)
	}
	return r.show("revisions", r.PathValue("name"), data, nil)
}

func rollback(r *request) error {
	body := map[string]string{"commit": r.PostForm.Get("commit"), "version": r.PostForm.Get("version")}
	return r.commit(http.MethodPost, r.objectPath()+"/rollback", body, r.objectPath())
}

func removeForm(r *request) error { return r.showRemoveForm(nil) }

func (r *request) showRemoveForm(problem error) error {
	var a addon
	if err := r.get("/v1"+r.objectPath(), &a); err != nil {
		return err
	}
	page := struct {
		*addon
		Removal client.UninstallPlan
		// Shared is true if the definition selects other clusters, or may do so.
		Shared bool
		Reach  *client.Reach
		// Refused is true if PlanError says why the add-on cannot be uninstalled.
		Refused bool
	}{addon: &a}

	var d client.Definition
	if a.GitSync != "" {
		_ = r.get("/v1"+r.objectPath()+"/definition", &d) // the removal reports that git is unavailable
	}

	page.Reach = d.KnownReach()
	a.SingleCluster = page.Reach == nil && r.isSingleCluster()
	page.Shared = len(page.Reach.Others()) > 0 || httpErrorOf(problem).Code == "other_clusters"
	a.PlanError = r.get("/v1"+r.objectPath()+"/uninstall", &page.Removal)
	page.Refused = httpErrorOf(a.PlanError).Code == "cannot_uninstall"

	return r.show("remove", a.Name, page, problem)
}

func removeAddon(r *request) error {
	uninstall := r.PostForm.Has("confirm")
	if name := r.PathValue("name"); uninstall && r.PostForm.Get("confirm") != name {
		return r.showRemoveForm(&httpError{status: http.StatusUnprocessableEntity, Message: "Type " + name + " to confirm the uninstall."})
	}

	query := url.Values{"uninstall": {strconv.FormatBool(uninstall)}, "allClusters": {strconv.FormatBool(r.PostForm.Has("allClusters"))}}

	// The form has no digest if the page could not list the objects.
	if digest := r.PostForm.Get("digest"); digest != "" {
		query.Set("digest", digest)
	}

	var done client.Removal
	if err := r.call(http.MethodDelete, "/v1"+r.objectPath()+"?"+query.Encode(), nil, &done); httpErrorOf(err).Proposal != nil {
		return r.redirect(r.objectPath())
	} else if err != nil {
		return r.showRemoveForm(err)
	}

	return r.showCommitted("/addons", done.Commit, done.Reach)
}
