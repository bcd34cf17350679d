package appset

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"io/fs"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"example.com/fairlead/internal/addons/isolate"
)

// This file expands an ApplicationSet in a child process with limits, because a template function such as repeat can
// take any memory and time. Files and clusters stay in the parent, which the child queries.

var expandJob = isolate.Register(isolate.Job[request, []byte, question, answer]{
	Name: "expand the ApplicationSet", Chart: true, Small: true, Run: expand,
})

type request struct {
	Namespace string
	Spec      any
}

// A question asks for the clusters, for the paths that a git generator selects, or for one file of its repository.
type question struct {
	Clusters bool
	Git      *gitGenerator
	File     string
}

type answer struct {
	Clusters []Cluster
	Paths    []string
	Text     []byte
}

// Expand returns the Applications that the ApplicationSet generates.
func Expand(ctx context.Context, set *unstructured.Unstructured, in Inputs) (apps []*unstructured.Unstructured, _ error) {
	compressed, err := expandJob.Call(ctx, request{Namespace: set.GetNamespace(), Spec: set.Object["spec"]}, in.answer)
	if err != nil {
		return nil, err
	}

	text, err := gzip.NewReader(bytes.NewReader(compressed))

	for lines := json.NewDecoder(text); err == nil && lines.More(); {
		app := &unstructured.Unstructured{}
		err = lines.Decode(app)
		apps = append(apps, app)
	}

	return apps, err
}

func (in Inputs) answer(q question) (a answer, _ error) {
	if q.Clusters {
		return answer{Clusters: in.Clusters()}, nil
	}

	files, err := in.Repository(q.Git.RepoURL)

	switch {
	case err != nil:
	case q.File != "":
		a.Text, err = fs.ReadFile(files, q.File)
	default:
		a.Paths, err = q.Git.paths(files)
	}

	return a, err
}
