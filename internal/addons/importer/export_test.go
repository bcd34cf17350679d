package importer

// IsHarmless reports whether a field of a kind is listed as harmless.
func IsHarmless(kind, path string) bool { return isAmong(path, harmlessIn(kind)) }
