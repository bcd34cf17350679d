package importer

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	kyaml "k8s.io/apimachinery/pkg/util/yaml"

	"example.com/fairlead/internal/addons/importer/appset"
	"example.com/fairlead/internal/pkg/fileutil"
)

var (
	// serverField matches metadata.uid, which only the API server sets.
	serverField = regexp.MustCompile(`\buid"?:\s*["']?\w`)
	listKind    = regexp.MustCompile(`(?m)^(\s*"kind":\s*"List"|kind: List\b)`)
)

// savedObjects returns the objects in text if it is the output of kubectl get, and otherwise nil.
func savedObjects(text []byte) ([]object, error) {
	if !serverField.Match(text) {
		return nil, nil
	}
	objects, err := parseLists(text)
	if err != nil || slices.ContainsFunc(objects, func(o object) bool { return o.isApp() && o.GetUID() == "" }) {
		return nil, err
	}
	return objects, nil
}

// expansionBudget returns a budget for what aliases add to texts that are retained together. A checkout may have any size.
func expansionBudget() *fileutil.YAMLBudget {
	return fileutil.LargeYAML.BudgetBeyond(fileutil.AnyLength)
}

// parseLists reads objects and lists of objects. Unlike the scan of files, it accepts a whole cluster's, and it rejects a
// duplicate key: two lists in one document would otherwise lose the first.
func parseLists(text []byte) (all []object, _ error) {
	budget := fileutil.DumpYAML.Budget()
	documents := kyaml.NewYAMLReader(bufio.NewReader(bytes.NewReader(text)))
	for n := 1; ; n++ {
		document, err := documents.Read()
		if errors.Is(err, io.EOF) {
			return all, nil
		}

		checked := budget.Read(document)

		err = cmp.Or(err, checked.Err)
		if errors.Is(err, fileutil.ErrYAMLLimit) {
			return nil, fmt.Errorf("document %d: %w", n, err)
		}

		if err == nil {
			document, err = checked.StrictJSON()
		}
		if string(document) == "null" {
			continue
		}
		var list unstructured.UnstructuredList
		// The cause is left out, because it may quote a Secret.
		if err != nil || list.UnmarshalJSON(document) != nil {
			return nil, fmt.Errorf("document %d is not a Kubernetes object or list; separate the outputs of kubectl get with ---", n)
		}
		if len(list.Items) == 0 && list.GetKind() != "List" {
			list.Items = []unstructured.Unstructured{{Object: list.Object}}
		}
		for i := range list.Items {
			all = append(all, object{Unstructured: &list.Items[i]})
		}
	}
}

// readClusters reads the file of --clusters. It leaves im.clusters nil without that flag.
func (im *importer) readClusters() error {
	if im.ClustersFile == "" {
		return nil
	}

	text, err := os.ReadFile(im.ClustersFile)
	if err != nil {
		return err
	}
	if len(bytes.TrimSpace(text)) == 0 { // as a failed kubectl get leaves it
		return fmt.Errorf("%s is empty", im.ClustersFile)
	}
	objects, err := parseLists(text)
	im.clusters = []appset.Cluster{}
	for _, o := range objects {
		data := dataOf(o)
		if o.GetKind() != kindSecret || o.GetLabels()[argoSecretType] != "cluster" || data["name"] == "" || data["server"] == "" {
			return fmt.Errorf("%s is not a Secret with the label %s=cluster and the keys name and server", o.ref(), argoSecretType)
		}
		im.clusters = append(im.clusters, appset.Cluster{Name: data["name"], Server: data["server"], Labels: o.GetLabels(), Annotations: o.GetAnnotations()})
	}
	return err
}
