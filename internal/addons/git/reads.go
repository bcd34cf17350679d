package git

import (
	"io/fs"
	"maps"
	"path"
)

// Reads holds what a build has seen of a commit, by path. It shows whether another commit can change that build.
type Reads map[string]read

// read is what a build saw at a path. Both the mode and the ID are zero if the path is missing.
type read struct {
	// opened is false if the build saw only the metadata.
	opened bool
	mode   fs.FileMode
	id     ObjectID
}

// Record returns a view of a commit's files that adds each access to r. It is not safe for concurrent use.
func (r Reads) Record(files fs.FS) fs.FS { return recorder{files, r} }

// HoldFor reports whether the same build would see no difference in files.
func (r Reads) HoldFor(files fs.FS) bool {
	for name, before := range r {
		if readOf(files, name, before.opened) != before {
			return false
		}
	}

	return true
}

// Compact returns r without the paths in an opened folder, whose ID changes with any of them.
func (r Reads) Compact() Reads {
	compact := maps.Clone(r)
	maps.DeleteFunc(compact, func(name string, _ read) bool { return name != "." && r[path.Dir(name)].opened })

	return compact
}

func readOf(files fs.FS, name string, opened bool) read {
	r := read{opened: opened}
	if info, err := fs.Lstat(files, name); err == nil {
		r.mode = info.Mode()
		// The content of a folder is irrelevant to a build that only passes through it.
		if opened || !info.IsDir() {
			r.id, _ = info.Sys().(ObjectID)
		}
	}

	return r
}

// recorder is the files of a commit. It records each access in reads.
type recorder struct {
	files fs.FS
	reads Reads
}

var _ fs.ReadLinkFS = recorder{}

// Open implements fs.FS.
func (r recorder) Open(name string) (fs.File, error) {
	r.record(name, true)
	return r.files.Open(name)
}

// ReadFile implements fs.ReadFileFS, which saves a copy of the content.
func (r recorder) ReadFile(name string) ([]byte, error) {
	r.record(name, true)
	return fs.ReadFile(r.files, name)
}

// Lstat implements fs.ReadLinkFS.
func (r recorder) Lstat(name string) (fs.FileInfo, error) {
	r.record(name, false)
	return fs.Lstat(r.files, name)
}

// ReadLink implements fs.ReadLinkFS.
func (r recorder) ReadLink(name string) (string, error) {
	r.record(name, true)
	return fs.ReadLink(r.files, name)
}

func (r recorder) record(name string, opened bool) {
	r.reads[name] = readOf(r.files, name, opened || r.reads[name].opened)
}
