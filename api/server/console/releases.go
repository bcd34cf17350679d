package console

import (
	"net/url"

	"example.com/fairlead/api/client"
)

// compareReleases shows what differs between two revisions of an add-on, and who approved them.
func compareReleases(r *request) error {
	var data struct {
		client.ReleaseDiff
		Addon   client.AddonDetails `json:"-"`
		Changes *changes            `json:"-"`
	}
	if err := r.get("/v1"+r.objectPath(), &data.Addon); err != nil {
		return err
	}
	query := url.Values{"from": r.Form["from"], "to": r.Form["to"]}
	err := r.get("/v1"+r.objectPath()+"/diff?"+query.Encode(), &data)
	data.Changes = changesOf(client.Plan{Items: data.Items})
	return r.show("compare", data.Addon.Name, data, err)
}
