package source

import (
	"context"
	"io/fs"

	"sigs.k8s.io/kustomize/api/types"

	"example.com/fairlead/internal/addons/folder"
	"example.com/fairlead/internal/addons/git"
	"example.com/fairlead/internal/addons/isolate"
	"example.com/fairlead/internal/addons/manifest"
	"example.com/fairlead/internal/addons/render"
	"example.com/fairlead/internal/addons/sops"
)

// buildJob runs folder.Build. Files, keys, credentials and the network stay in the parent, which the child queries.
var buildJob = isolate.Register(isolate.Job[buildInput, buildOutput, buildQuestion, buildAnswer]{
	Name: "build the folder", Run: runBuild,
	Classes: append([]error{fs.ErrNotExist, git.ErrSubmodule, folder.ErrEmpty, ErrNoNetwork}, render.ErrorClasses...),
	Cheap:   func(q buildQuestion) bool { return q.Op == opReadFile },
})

type buildInput struct {
	folder.Options

	Dir string
	// Commit only distinguishes this build from one of other files that exceeded a limit.
	Commit string
	// Remote and Helm say whether the parent serves these fields of Options. It always serves Decrypt.
	Remote, Helm bool
	Decrypt      isolate.None
}

type buildOutput struct {
	folder.Result

	Objects jsonSet
}

// buildOp names a method that the parent calls for the child.
type buildOp int

const (
	opStat buildOp = iota
	opLstat
	opReadLink
	opReadDir
	opReadFile
	opDecrypt
	// opRecord reports the files that are not encrypted, in Values.
	opRecord
	opDownload
	opClone
	opPull
	opTemplate
)

// repositoryRef is a remote repository. The zero value is the add-on's own.
type repositoryRef struct{ URL, Revision string }

// buildQuestion holds the arguments of a buildOp, and buildAnswer its results.
type buildQuestion struct {
	Op         buildOp
	Repository repositoryRef     `json:",omitzero"`
	Name       string            `json:",omitzero"`
	Data       []byte            `json:",omitzero"`
	Limit      int64             `json:",omitzero"`
	Chart      types.HelmChart   `json:",omitzero"`
	Files      folder.ChartFiles `json:",omitzero"`
	Values     [][]byte          `json:",omitzero"`
}

type buildAnswer struct {
	Info    fileInfo          `json:",omitzero"`
	Entries []fileInfo        `json:",omitzero"`
	Data    []byte            `json:",omitzero"`
	Secrets [][]byte          `json:",omitzero"`
	Files   folder.ChartFiles `json:",omitzero"`
	Set     jsonSet           `json:",omitzero"`
}

// buildFolder calls buildJob, and answers its questions.
func (p *pipeline) buildFolder(ctx context.Context, dir string) (folder.Result, error) {
	in := buildInput{
		Options: folder.Options{Directory: p.spec.Directory, Kustomize: p.spec.Kustomize, ValuesFiles: p.spec.ValuesFiles, Secrets: p.in.secrets},
		Dir:     dir, Commit: p.commit, Remote: p.remote != nil, Helm: p.helm != nil,
	}
	repositories := map[repositoryRef]fs.FS{{}: p.repository}

	out, err := buildJob.Call(ctx, in, func(q buildQuestion) (a buildAnswer, err error) {
		if q.Op == opDownload || q.Op == opClone {
			p.in.unpinned = true
		}

		switch q.Op {
		case opDecrypt:
			a.Data, a.Secrets, err = p.decrypt(q.Name, q.Data)
		case opRecord:
			p.public = append(p.public, q.Values...)
		case opDownload:
			a.Data, err = p.remote.File(ctx, q.Name, q.Limit)
		case opClone:
			repositories[q.Repository], err = p.remote.Repository(ctx, q.Repository.URL, q.Repository.Revision)
		case opPull:
			a.Files, err = p.helm.Pull(ctx, q.Chart.Repo, q.Chart.Name, q.Chart.Version)
		case opTemplate:
			a.Set.Objects, err = p.helm.Template(ctx, q.Files, q.Values, q.Chart)
		default:
			return answerFromFiles(repositories[q.Repository], q)
		}

		return a, err
	})
	out.Result.Objects = out.Objects.Objects

	return out.Result, err
}

func runBuild(ctx context.Context, in buildInput, ask isolate.Ask[buildQuestion, buildAnswer]) (buildOutput, error) {
	var unencrypted [][]byte

	in.Options.Decrypt = func(name string, data []byte) (plain []byte, secrets [][]byte, err error) {
		if !sops.IsEncrypted(data) {
			unencrypted = append(unencrypted, data)
			return data, nil, nil
		}

		a, err := ask(buildQuestion{Op: opDecrypt, Name: name, Data: data})

		return a.Data, a.Secrets, err
	}

	if in.Remote {
		in.Options.Remote = buildParent(ask)
	}

	if in.Helm {
		in.Options.Helm = buildParent(ask)
	}

	result, err := folder.Build(ctx, parentFS{ask: buildParent(ask)}, in.Dir, in.Options)

	// These come last, so that the parent holds no files for a build that was stopped and waits for memory.
	_, _ = ask(buildQuestion{Op: opRecord, Values: unencrypted}) // it has no error

	return buildOutput{result, jsonSet{Objects: result.Objects}}, err
}

// buildParent implements folder.Remote and folder.Helm in the child.
type buildParent func(buildQuestion) (buildAnswer, error)

func (ask buildParent) File(_ context.Context, url string, limit int64) ([]byte, error) {
	a, err := ask(buildQuestion{Op: opDownload, Name: url, Limit: limit})
	return a.Data, err
}

func (ask buildParent) Repository(_ context.Context, url, revision string) (fs.FS, error) {
	_, err := ask(buildQuestion{Op: opClone, Repository: repositoryRef{url, revision}})
	return parentFS{ask, repositoryRef{url, revision}}, err
}

func (ask buildParent) Pull(_ context.Context, repo, name, version string) (folder.ChartFiles, error) {
	a, err := ask(buildQuestion{Op: opPull, Chart: types.HelmChart{Repo: repo, Name: name, Version: version}})
	return a.Files, err
}

func (ask buildParent) Template(_ context.Context, files folder.ChartFiles, values [][]byte, options types.HelmChart) ([]manifest.Object, error) {
	a, err := ask(buildQuestion{Op: opTemplate, Files: files, Values: values, Chart: options})
	return a.Set.Objects, err
}
