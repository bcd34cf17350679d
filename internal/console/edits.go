package console

import (
	"cmp"
	"net/http"
	"strconv"

	"example.com/fairlead/api/client"
)

// editPage is the data of the edit page.
type editPage struct {
	client.Definition
	// Conflict is set if the file changed in git during the edit. It is the diff from the text in git to the
	// user's text.
	Conflict []diffLine
}

type revision struct {
	client.Revision
	// Diff is what rolling back to this revision would change.
	Diff []diffLine
}

// commit calls an API endpoint that creates a git commit. It then redirects to the path in next, where the page
// shows the commit ID.
func (r *request) commit(method, path string, body any, next string) error {
	var done client.Commit
	if err := r.call(method, "/v1"+path, body, &done); err != nil {
		return err
	}
	return r.redirect(next + "?done=" + cmp.Or(done.Commit, "unchanged"))
}

func changeSetting(r *request) error {
	patch := map[string]bool{}
	for key := range r.PostForm {
		patch[key] = r.PostForm.Get(key) == "true"
	}
	return r.commit(http.MethodPatch, r.objectPath(), patch, r.objectPath())
}

func editForm(r *request) error {
	var e editPage
	if err := r.get("/v1"+r.objectPath()+"/definition", &e.Definition); err != nil {
		return err
	}
	return r.show("edit", r.PathValue("name"), e, nil)
}

// saveEdit commits the edited definition. If the commit fails, it shows the form again with the user's text.
func saveEdit(r *request) error {
	e := editPage{Definition: client.Definition{File: r.PostForm.Get("file"), Version: r.PostForm.Get("version"), YAML: unixLines(r.PostForm.Get("yaml"))}}
	err := r.commit(http.MethodPut, r.objectPath(), client.AddonPut{YAML: e.YAML, Version: e.Version}, r.objectPath())
	if err == nil {
		return nil
	}
	if httpErr := httpErrorOf(err); httpErr.Current != nil {
		e.Version, e.Conflict = httpErr.Current.Version, diffOf(httpErr.Current.YAML, e.YAML)
		httpErr.Message = "The file changed in git while you were editing, so nothing was committed. Merge the changes below into your text, then commit again."
	}
	return r.show("edit", r.PathValue("name"), e, err)
}

func revisionList(r *request) error {
	var data struct {
		Current   client.Definition
		Revisions []revision
	}
	if err := r.get("/v1"+r.objectPath()+"/definition", &data.Current); err != nil {
		return err
	}
	if err := r.get("/v1"+r.objectPath()+"/revisions", &data); err != nil {
		return err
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
	return r.show("remove", a.Name, &a, problem)
}

func removeAddon(r *request) error {
	uninstall := r.PostForm.Has("confirm")
	if name := r.PathValue("name"); uninstall && r.PostForm.Get("confirm") != name {
		return r.showRemoveForm(&httpError{status: http.StatusUnprocessableEntity, Message: "Type " + name + " to confirm the uninstall."})
	}
	var done client.Removal
	if err := r.call(http.MethodDelete, "/v1"+r.objectPath()+"?uninstall="+strconv.FormatBool(uninstall), nil, &done); err != nil {
		return r.showRemoveForm(err)
	}
	return r.redirect("/addons?done=" + done.Commit)
}
