// Package kvm runs proxies as libvirt domains. It reaches each host's libvirt socket through SSH and needs no
// shell or file access on the host.
//
// A domain's metadata identifies the owner of its volumes. The domain is therefore defined before its volumes are
// created, and undefined after they are deleted, so that an interrupted call never leaves volumes with no owner.
//
// Start at Builder in kvm.go, and then read Create in create.go. conn.go opens the connection, image.go uploads a base
// image, and domain.go and volume.go describe what is created.
package kvm
