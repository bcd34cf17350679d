package charts

import "errors"

// maxTables bounds the number of indexes cached in memory.
const maxTables = 16

// contents returns the cached table of contents of an index. Callers must not modify it.
func (f *Fetcher) contents(digest string) (blocks map[string]*block, err error) {
	if cached, ok := f.tocs.Get(digest); ok {
		return cached.(map[string]*block), nil
	}
	// Open the file again: the first caller may be cancelled and close its own.
	file, err := f.files.open(digest)
	if errors.Is(err, errNotStored) {
		return nil, errThrashing
	}
	if err != nil {
		return nil, err
	}
	blocks, err = contents(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	f.tocs.Add(digest, blocks)
	return blocks, nil
}
