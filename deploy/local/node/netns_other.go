//go:build !linux

package node

import "errors"

func (*Node) inNetwork(func() error) error { return errors.New("network namespaces require Linux") }
