//go:build verify

package addons_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	addons "example.com/fairlead/api/addons/v1alpha1"
	"example.com/fairlead/internal/pkg/testutil"
	"example.com/fairlead/internal/pkg/testutil/eventually"
)

// Each commit in this file puts a marker into a deployed ConfigMap. After every step, each view must name a commit that
// has the live marker.

// namesRunningCommit plays a fixed sequence. TestSoakViewsNameTheRunningCommit draws others.
func namesRunningCommit(o operator) {
	m := newMarkedAddon(o, 1, definedByHand)

	m.rollBackAndRevert()
	m.pinBack()
	m.failHook("post-upgrade")
}

// definedIn says where an add-on's definition is.
type definedIn string

const (
	definedByHand         definedIn = "by-hand"
	definedBesideSource   definedIn = "beside"
	definedInAnotherPlace definedIn = "apart"
)

var (
	markedFolders = []string{"a", "b"}
	// shownCommit captures the first 7 digits of a commit. Tables show only those, and the status has all.
	shownCommit = regexp.MustCompile(`(?:^|[^-\w])([0-9a-f]{7})(?:[0-9a-f]{33})?\b`)
)

// markedCommit is a commit of a source, with the marker of each folder.
type markedCommit struct {
	id      string
	markers map[string]string
	fails   bool
}

// markedSource is a repository with a chart in each of markedFolders.
type markedSource struct {
	*testutil.GitRepo

	commits []markedCommit
}

type markedAddon struct {
	operator

	random *rand.Rand
	// definitions is the GitSync's repository, or nil.
	definitions *testutil.GitRepo
	source      *markedSource
	folder      string
	// pinned is the commit in source.git.revision, or nil.
	pinned *markedCommit
	// size is the value in the ConfigMap of valuesFrom.
	size int
	// markers has the markers that each commit has, or refers to if it is that of a definition. Its keys have 7 digits.
	markers map[string][]string
	counter int
}

func newMarkedAddon(o operator, seed uint64, where definedIn) *markedAddon {
	m := &markedAddon{operator: o, random: rand.New(rand.NewPCG(seed, 0)), folder: markedFolders[0], markers: map[string][]string{}}
	m.source = m.newSource()
	m.must(m.client.Create(m.Context(), m.valuesObject()))

	switch where {
	case definedByHand:
		values := []addons.ValuesSource{{ConfigMapRef: &addons.ValuesRef{Name: m.name}}}
		m.create(addons.AddonSpec{Source: addons.AddonSource{Git: &addons.GitSource{Repo: m.source.Remote, Path: m.folder}}, ValuesFrom: values})
	case definedBesideSource:
		m.startGitSync(m.source.GitRepo)
	case definedInAnotherPlace:
		m.startGitSync(testutil.NewGitRepo(m, nil))
	}

	m.expectSynced("the install")

	return m
}

func (m *markedAddon) startGitSync(repo *testutil.GitRepo) {
	m.definitions = repo
	m.define()

	sync := &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: m.name}, Spec: addons.GitSyncSpec{Repo: repo.Remote}}
	m.must(m.client.Create(m.Context(), sync))

	m.Cleanup(func() {
		_ = m.client.Delete(context.Background(), sync)
		_ = m.client.Delete(context.Background(), m.addon())
	})
}

// steps returns what a sequence draws from. Each step leaves the add-on Synced.
func (m *markedAddon) steps() []func() {
	return []func(){
		m.push, m.pinBack, m.revert, m.changeValues, m.rollBackAndRevert, m.changeFolder, m.changeRepository,
		func() { m.failHook("pre-upgrade"); m.revert() },
		func() { m.failHook("post-upgrade"); m.push() },
	}
}

func (m *markedAddon) push() {
	m.commit(m.newMarker(), "")
	m.commitUnrelated()
	m.pin(nil)
	m.expectSynced("a push")
}

func (m *markedAddon) pinBack() {
	m.pin(new(m.earlierCommit()))
	m.expectSynced("a pin")
}

func (m *markedAddon) revert() {
	m.commit(m.earlierCommit().markers[m.folder], "")
	m.pin(nil)
	m.expectSynced("a revert")
}

func (m *markedAddon) changeValues() {
	m.size++
	m.must(m.client.Update(m.Context(), m.valuesObject()))
	m.expectSynced("a change of valuesFrom")
}

// failHook pushes a commit whose hook fails. Only a post hook runs after the objects are written.
func (m *markedAddon) failHook(event string) {
	// Unpinning is a change of its own, which the GitSync may deliver first.
	m.pin(nil)
	m.expectSynced("unpinning")

	live := m.app()
	marker := m.newMarker()
	m.commit(marker, event)

	if event == "post-upgrade" {
		live = marker
	}

	m.expect("a failed "+event+" hook", live, addons.PhaseError)
}

// rollBackAndRevert undoes a push. The revert changes no object, so only the change of values records the next release.
func (m *markedAddon) rollBackAndRevert() {
	good := m.app()
	number := m.status().CurrentRelease().Number
	m.push()

	m.cli("rollback", "--to-revision", strconv.Itoa(int(number)), "--yes")
	m.expect("a rollback", good, addons.PhaseOutOfSync)

	m.commit(good, "")
	m.expectSynced("the revert of a rolled-back commit")
	m.changeValues()
}

// changeFolder switches to a folder that has changed since the running commit.
func (m *markedAddon) changeFolder() {
	running := m.folder
	other := markedFolders[1-slices.Index(markedFolders, running)]

	m.folder = other
	m.commit(m.newMarker(), "")

	m.folder = running
	m.pin(nil)
	m.expectSynced("a push to another folder")

	m.folder = other
	m.define()
	m.expectSynced("a change of the folder")
}

func (m *markedAddon) changeRepository() {
	m.source = m.newSource()
	m.pinned = nil
	m.define()
	m.expectSynced("a change of the repository")
}

func (m *markedAddon) newMarker() string {
	m.counter++

	return fmt.Sprint("marker-", m.counter)
}

func (m *markedAddon) newSource() *markedSource {
	first := markedCommit{markers: map[string]string{}}
	files := map[string]string{}

	for _, folder := range markedFolders {
		first.markers[folder] = m.newMarker()
		files[folder+"/Chart.yaml"] = "{apiVersion: v2, name: app, version: 1.0.0}"
		files[folder+"/templates/all.yaml"] = markedTemplate(first.markers[folder], "")
	}

	source := &markedSource{GitRepo: testutil.NewGitRepo(m, files)}
	first.id = source.Git("rev-parse", "HEAD")
	m.record(source, first)

	return source
}

func markedTemplate(marker, failingEvent string) string {
	const hook = `
---
{apiVersion: batch/v1, kind: Job, metadata: {name: check, annotations: {helm.sh/hook: %s}},
  spec: {template: {spec: {restartPolicy: Never, containers: [{name: main, image: "check:fail"}]}}}}`

	template := `{apiVersion: v1, kind: ConfigMap, metadata: {name: app}, data: {v: ` + marker + `, size: "{{ .Values.size }}"}}`
	if failingEvent != "" {
		template += fmt.Sprintf(hook, failingEvent)
	}

	return template
}

func (m *markedAddon) record(source *markedSource, c markedCommit) {
	source.commits = append(source.commits, c)

	for _, marker := range c.markers {
		m.markers[c.id[:7]] = append(m.markers[c.id[:7]], marker)
	}
}

func (m *markedAddon) tip() markedCommit { return m.source.commits[len(m.source.commits)-1] }

// earlierCommit draws a commit that has no failing hook, and is not the tip unless that is the only one.
func (m *markedAddon) earlierCommit() markedCommit {
	all := slices.DeleteFunc(slices.Clone(m.source.commits), func(c markedCommit) bool { return c.fails })
	others := slices.DeleteFunc(slices.Clone(all), func(c markedCommit) bool { return c.markers[m.folder] == m.tip().markers[m.folder] })

	if len(others) > 0 {
		all = others
	}

	return all[m.random.IntN(len(all))]
}

func (m *markedAddon) commit(marker, failingEvent string) {
	c := markedCommit{markers: map[string]string{}, fails: failingEvent != ""}
	for _, folder := range markedFolders {
		c.markers[folder] = m.tip().markers[folder]
	}

	c.markers[m.folder] = marker
	c.id = m.source.Push("Set "+marker, map[string]string{m.folder + "/templates/all.yaml": markedTemplate(marker, failingEvent)})
	m.record(m.source, c)
}

func (m *markedAddon) commitUnrelated() {
	c := m.tip()
	c.id = m.source.Push("Edit the README", map[string]string{"README": m.newMarker()})
	m.record(m.source, c)
}

// pin sets source.git.revision to a commit, or removes it.
func (m *markedAddon) pin(c *markedCommit) {
	if c != nil || m.pinned != nil {
		m.pinned = c
		m.define()
	}
}

// wanted returns the marker that the definition refers to.
func (m *markedAddon) wanted() string {
	if m.pinned != nil {
		return m.pinned.markers[m.folder]
	}

	return m.tip().markers[m.folder]
}

// define writes the add-on's source to its Addon, or else to its file.
func (m *markedAddon) define() {
	revision := "null"
	if m.pinned != nil {
		revision = strconv.Quote(m.pinned.id)
	}

	git := fmt.Sprintf(`{"repo": %q, "path": %q, "revision": %s}`, m.source.Remote, m.folder, revision)
	if m.definitions == nil {
		m.patchAddon(`{"spec": {"source": {"git": ` + git + `}}}`)

		return
	}

	file := fmt.Sprintf("{name: %[1]s, namespace: %[1]s, git: %s, valuesFrom: [{configMapRef: {name: %[1]s}}]}", m.name, git)
	id := m.definitions.Push("Define the add-on", map[string]string{"addons/" + m.name + ".yaml": file})
	m.markers[id[:7]] = append(m.markers[id[:7]], m.wanted())

	if m.definitions == m.source.GitRepo {
		c := m.tip()
		c.id = id
		m.record(m.source, c)
	}
}

func (m *markedAddon) valuesObject() *corev1.ConfigMap {
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: "fairlead-system", Name: m.name},
		Data:       map[string]string{"values.yaml": fmt.Sprint("size: ", m.size)},
	}
}

func (m *markedAddon) status() *addons.AddonStatus {
	a := m.addon()
	m.must(client.IgnoreNotFound(m.client.Get(m.Context(), client.ObjectKeyFromObject(a), a)))

	return &a.Status
}

func (m *markedAddon) expectSynced(step string) {
	m.Helper()
	m.expect(step, m.wanted(), addons.PhaseSynced)
}

// expect waits for a marker and a phase, and then checks the views.
func (m *markedAddon) expect(step, marker string, phase addons.Phase) {
	m.Helper()
	m.Log(step)

	var s *addons.AddonStatus

	eventually.Sees(m, fmt.Sprintf("%s leaves %s live in phase %s", step, marker, phase), timeout, func() (bool, string) {
		live := m.app() + " " + m.field("ConfigMap.v1.", "app", "data", "size")
		s = m.status()

		done := live == fmt.Sprint(marker, " ", m.size) && s.Phase == phase
		if !done && s.Phase != addons.PhaseSyncing {
			m.poll()
		}

		return done, fmt.Sprintf("%s is live; %s: %s", live, s.Phase, s.Message)
	})

	for view, text := range m.views(s) {
		found := shownCommit.FindStringSubmatch(text)
		if found == nil {
			m.Fatalf("after %s, %s names no commit: %s", step, view, text)
		}

		if commit := found[1]; !slices.Contains(m.markers[commit], marker) {
			m.Fatalf("after %s, %s is live, but %s names a commit with %v: %s", step, marker, view, m.markers[commit], text)
		}
	}
}

// poll makes Fairlead read git again, once a second.
func (m *markedAddon) poll() {
	refresh := client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"annotations":{%q:"%d"}}}`, addons.AnnotationRefresh, time.Now().Unix()))

	for _, o := range []client.Object{m.addon(), &addons.GitSync{ObjectMeta: metav1.ObjectMeta{Name: m.name}}} {
		m.must(client.IgnoreNotFound(m.client.Patch(m.Context(), o, refresh)))
	}
}

// views returns the text of each view of the running commit. That commit is the first one in the text.
func (m *markedAddon) views(s *addons.AddonStatus) map[string]string {
	list, err := m.try("list")
	m.must(err)

	_, row, _ := strings.Cut(list, "\n"+m.name+" ")
	views := map[string]string{"addon list": row, "status.summary": s.Summary.Version}

	if s.Phase == addons.PhaseSynced {
		views["the Ready condition"] = s.Conditions[0].Message
	}

	// These views begin with the last sync, which has written nothing if its pre hook has failed.
	if s.Sync == nil || s.Sync.Applied {
		views["addon releases"] = m.cli("releases")
		views["addon history"] = m.cli("history")
	}

	return views
}
