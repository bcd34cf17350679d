package charts

import "errors"

// maxCachedIndexes bounds the number of indexes cached in memory.
const maxCachedIndexes = 16

// tableOfContents returns the location of each chart in a repository index, by chart name. The map is cached, so
// callers must not modify it.
func (f *Fetcher) tableOfContents(digest string) (blocks map[string]*block, err error) {
	if cached, ok := f.tocs.Get(digest); ok {
		return cached.(map[string]*block), nil
	}
	// Open the index here instead of reusing the file that streamReleases has open. Concurrent calls of
	// streamReleases wait for one shared call of this function (f.tocFlights). If the first of them is cancelled,
	// its file is closed while the others still need the result.
	file, err := f.files.open(digest)
	if errors.Is(err, errNotStored) {
		return nil, errThrashing
	}
	if err != nil {
		return nil, err
	}
	blocks, err = splitIndex(file)
	if err = errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	f.tocs.Add(digest, blocks)
	return blocks, nil
}
