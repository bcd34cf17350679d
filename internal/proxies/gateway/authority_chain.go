package gateway

// Chain returns the CA's certificate and those of its issuers, in DER. The caller must not modify them.
func (a *Authority) Chain() [][]byte {
	if a.reloaded != nil {
		return a.reloaded().Chain()
	}

	return a.ca.Certificate
}
