package hetzner

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path"
	"regexp"
	"strings"
	"time"

	"github.com/hetznercloud/hcloud-go/v2/hcloud"
	"k8s.io/apimachinery/pkg/util/validation"

	"example.com/fairlead/activities/provider"
	"example.com/fairlead/activities/provider/cloud"
)

// labelProject holds the ID that Fairlead gives a project, because the API does not name a token's project. An empty
// firewall with the same name as the label stores the ID. It is free, and is never deleted.
const labelProject = cloud.MarkPrefix + "project"

// placePattern matches a location, with or without a project ID in front.
var placePattern = regexp.MustCompile(`^([0-9A-Za-z][\w.-]*/)?[a-z]{3}[0-9]*$`)

// identity is the ID of a token's project.
type identity struct{ token, id string }

type tokenKey struct{}

// enter validates id, and returns a context that is bound to the current token. It refuses a token of another
// project, in which the server would look deleted.
func (b *backend) enter(ctx context.Context, id provider.ID) (context.Context, error) {
	if !placePattern.MatchString(id.Place) || len(validation.IsDNS1123Label(id.Name)) > 0 {
		return nil, fmt.Errorf("invalid server %q in %q: %w", id.Name, id.Place, provider.ErrPermanent)
	}
	if projectOf(id) == "" {
		return ctx, nil
	}
	p, err := b.currentProject(ctx)
	if err == nil && p.id != projectOf(id) {
		err = fmt.Errorf("the token belongs to another Hetzner project; to manage server %s, restore a token of the project whose firewall %s has the label %[2]s=%s",
			id.Name, labelProject, projectOf(id))
	}
	return context.WithValue(ctx, tokenKey{}, p.token), err
}

// currentProject sends requests only after the token has changed.
func (b *backend) currentProject(ctx context.Context) (identity, error) {
	token, err := readToken(ctx, b.settings.TokenFile)
	if err != nil {
		return identity{}, err
	}
	p, err := b.project.Get(urgent(ctx), time.Time{})
	if err == nil && p.token != token {
		return b.project.Get(urgent(ctx), time.Now())
	}
	return p, err
}

func (b *backend) fetchProject(ctx context.Context) (identity, error) {
	token, err := readToken(ctx, b.settings.TokenFile)
	if err != nil {
		return identity{}, err
	}
	ctx = context.WithValue(ctx, tokenKey{}, token)
	marker, _, err := b.api.Firewall.GetByName(ctx, labelProject)
	if err != nil {
		return identity{}, classify("get firewall "+labelProject, err)
	}
	if marker != nil && marker.Labels[labelProject] != "" {
		return identity{token, marker.Labels[labelProject]}, nil
	}
	// The ID derives from the token, so that a marker that was deleted by mistake gets the same one again.
	id := fmt.Sprintf("%.6x", sha256.Sum256([]byte(labelProject+token)))
	_, _, err = b.api.Firewall.Create(ctx, hcloud.FirewallCreateOpts{Name: labelProject, Labels: map[string]string{labelProject: id}})
	return identity{token, id}, classify("create firewall "+labelProject, err)
}

func projectOf(id provider.ID) string {
	dir, _ := path.Split(id.Place)
	return strings.TrimSuffix(dir, "/")
}

func locationOf(id provider.ID) string { return path.Base(id.Place) }
