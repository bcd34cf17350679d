package storage

// Shrink divides the store's size limits by factor.
func (s *Blobs) Shrink(factor int) {
	s.sizes = sizes{chunk: s.sizes.chunk / factor, keep: s.sizes.keep / factor, plain: s.sizes.plain / factor}
}
