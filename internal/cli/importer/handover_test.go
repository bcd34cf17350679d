package importer_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var handoverAction = regexp.MustCompile(`(?m)patch \S+ (\S+) --type=merge -p '\{"spec[^&\n]*$|^kubectl .* delete \S+toolkit\S+ (\S+)$|^kubectl .* delete app\S+ (\S+)$|^# \w+ \S+/(\S+) is retained`)

const plainFolder = "-- web/cm.yaml --\n{apiVersion: v1, kind: ConfigMap, metadata: {name: web}}\n"

func argoApp(file, name, path string) string {
	return fmt.Sprintf("-- %s --\napiVersion: argoproj.io/v1alpha1\nkind: Application\nmetadata: {name: %s}\n"+
		"spec: {destination: {namespace: argocd}, source: {repoURL: 'https://git.example/a', path: %s}}\n", file, name, path)
}

func fluxApp(file, name, path string) string {
	return fmt.Sprintf("-- %s --\napiVersion: kustomize.toolkit.fluxcd.io/v1\nkind: Kustomization\nmetadata: {name: %s, namespace: flux-system}\n"+
		"spec: {path: %s, sourceRef: {kind: GitRepository, name: flux-system}}\n", file, name, path)
}

func listing(dir, resources string) string {
	return "-- " + dir + "/kustomization.yaml --\nresources: [" + resources + "]\n"
}

func TestHandOverCoversEveryAncestor(t *testing.T) {
	web := argoApp("apps/web.yaml", "web", "web") + plainFolder
	self := web + argoApp("apps/root.yaml", "root", "apps")
	for name, c := range map[string]struct{ archive, names, want string }{
		"a root that lists itself": {
			archive: self + listing("apps", "web.yaml, root.yaml"), want: "pause root, pause web, delete root, delete web",
		},
		"a root in its own plain folder": {archive: self, want: "pause root, pause web, delete root, delete web"},
		"a root selected by name": {
			archive: self + listing("apps", "web.yaml, root.yaml"), names: "root", want: "pause root, pause web, delete root, delete web",
		},
		"a root with an app that is not imported": {
			archive: self + argoApp("apps/db.yaml", "db", "web") + listing("apps", "web.yaml, db.yaml, root.yaml"), names: "web",
			want: "pause root, pause web, retain root, delete web",
		},
		"two roots that list each other": {
			archive: self + argoApp("apps/twin.yaml", "twin", "apps") + listing("apps", "web.yaml, root.yaml, twin.yaml"),
			want:    "pause root, pause twin, pause web, delete root, delete twin, delete web",
		},
		"a Flux bootstrap that lists itself": {
			archive: fluxApp("apps/web.yaml", "web", "web") + fluxApp("apps/sync.yaml", "flux-system", "apps") + listing("apps", "web.yaml, sync.yaml") + plainFolder,
			want:    "pause flux-system, pause web, delete flux-system, delete web",
		},
		"a Flux bootstrap that is not in the files": {
			archive: fluxApp("apps/web.yaml", "web", "web") + plainFolder, want: "pause flux-system, pause web, retain flux-system, delete web",
		},
	} {
		t.Run(name, func(t *testing.T) {
			out := checkOut(t, c.archive).imports(strings.Fields("-f . " + c.names)...)
			var got []string
			for _, match := range handoverAction.FindAllStringSubmatch(out, -1) {
				for i, action := range []string{"pause", "delete", "delete", "retain"} {
					if match[i+1] != "" {
						got = append(got, action+" "+match[i+1])
					}
				}
			}
			if diff := cmp.Diff(c.want, strings.Join(got, ", ")); diff != "" {
				t.Errorf("hand-over (-want +got):\n%s\n%s", diff, out)
			}
		})
	}
}

func TestReportExplainsWhatIsNotHandedOver(t *testing.T) {
	var many string
	for _, name := range strings.Fields("a b c d e") {
		many += argoApp(name+".yaml", name, "elsewhere")
	}
	for want, archive := range map[string]string{
		"flux-system/sources is left running": fluxApp("web.yaml", "web", "web") + plainFolder + fluxApp("sources.yaml", "sources", "sources") +
			"-- sources/a.yaml --\n{apiVersion: source.toolkit.fluxcd.io/v1, kind: HelmRepository, metadata: {name: a}}\n",
		"it deploys Flux Operator objects": fluxApp("web.yaml", "web", "web") +
			"-- web/set.yaml --\n{apiVersion: fluxcd.controlplane.io/v1, kind: ResourceSet, metadata: {name: a}}\n",
		"its source git.example/a was not read": many,
		"deploy each other": argoApp("apps/a.yaml", "a", "apps") + argoApp("apps/b.yaml", "b", "apps") + argoApp("apps/web.yaml", "web", "web") +
			plainFolder + listing("apps", "a.yaml, b.yaml, web.yaml"),
	} {
		t.Run(want, func(t *testing.T) {
			r := checkOut(t, archive)
			out, err := r.try("-f", ".")
			r.must(err)
			if n := strings.Count(out, want); n != 1 {
				t.Errorf("the report has %q %d times, want once:\n%s", want, n, out)
			}
		})
	}
}
