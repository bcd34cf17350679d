package source

import (
	"bytes"
	"io"
	"io/fs"
	"time"
)

// parentFS is a repository of the parent process, as buildJob sees it. It opens only regular files.
type parentFS struct {
	ask        buildParent
	repository repositoryRef
}

var _ interface {
	fs.ReadLinkFS
	fs.ReadDirFS
	fs.StatFS
} = parentFS{}

func (f parentFS) Open(name string) (fs.File, error) {
	a, err := f.ask(buildQuestion{Op: opReadFile, Repository: f.repository, Name: name})
	return parentFile{io.NopCloser(bytes.NewReader(a.Data)), f, name}, err
}

func (f parentFS) Stat(name string) (fs.FileInfo, error) {
	a, err := f.ask(buildQuestion{Op: opStat, Repository: f.repository, Name: name})
	return a.Info, err
}

func (f parentFS) Lstat(name string) (fs.FileInfo, error) {
	a, err := f.ask(buildQuestion{Op: opLstat, Repository: f.repository, Name: name})
	return a.Info, err
}

func (f parentFS) ReadLink(name string) (string, error) {
	a, err := f.ask(buildQuestion{Op: opReadLink, Repository: f.repository, Name: name})
	return string(a.Data), err
}

// ReadDir omits the sizes of the entries, because git would have to read each of them.
func (f parentFS) ReadDir(name string) (entries []fs.DirEntry, _ error) {
	a, err := f.ask(buildQuestion{Op: opReadDir, Repository: f.repository, Name: name})
	for _, info := range a.Entries {
		entries = append(entries, fs.FileInfoToDirEntry(info))
	}

	return entries, err
}

// answerFromFiles is the parent's side of parentFS.
func answerFromFiles(files fs.FS, q buildQuestion) (a buildAnswer, err error) {
	switch q.Op {
	case opStat:
		return answerWithInfo(fs.Stat(files, q.Name))
	case opLstat:
		return answerWithInfo(fs.Lstat(files, q.Name))
	case opReadLink:
		target, err := fs.ReadLink(files, q.Name)
		return buildAnswer{Data: []byte(target)}, err
	case opReadDir:
		entries, err := fs.ReadDir(files, q.Name)
		for _, e := range entries {
			a.Entries = append(a.Entries, fileInfo{Base: e.Name(), Bits: e.Type()})
		}

		return a, err
	default:
		a.Data, err = fs.ReadFile(files, q.Name) // the build has checked its size
		return a, err
	}
}

func answerWithInfo(info fs.FileInfo, err error) (buildAnswer, error) {
	if err != nil {
		return buildAnswer{}, err
	}

	return buildAnswer{Info: fileInfo{info.Name(), info.Mode(), info.Size()}}, nil
}

type parentFile struct {
	io.ReadCloser

	files parentFS
	name  string
}

func (f parentFile) Stat() (fs.FileInfo, error) { return f.files.Stat(f.name) }

// fileInfo is an fs.FileInfo that survives JSON.
type fileInfo struct {
	Base  string
	Bits  fs.FileMode
	Bytes int64
}

func (i fileInfo) Name() string      { return i.Base }
func (i fileInfo) Size() int64       { return i.Bytes }
func (i fileInfo) Mode() fs.FileMode { return i.Bits }
func (i fileInfo) IsDir() bool       { return i.Bits.IsDir() }
func (fileInfo) ModTime() time.Time  { return time.Time{} }
func (fileInfo) Sys() any            { return nil }
