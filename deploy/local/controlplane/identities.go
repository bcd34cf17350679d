package controlplane

import (
	"crypto/x509"
	"net"
)

// Base names of the certificate and key files.
const (
	authorityCluster = "ca"
	authorityEtcd    = "etcd-ca"

	certAPIServer     = "apiserver"
	certEtcd          = "etcd"
	certEtcdClient    = "apiserver-etcd-client"
	certKubeletClient = "apiserver-kubelet-client"

	keyServiceAccount = "sa"
)

// Identity names an API server client that has its own certificate.
type Identity string

// The identities of the local cluster.
const (
	Admin             Identity = "admin"
	ControllerManager Identity = "controller-manager"
	Scheduler         Identity = "scheduler"
	Kubelet           Identity = "kubelet"
	KubeProxy         Identity = "kube-proxy"
)

func clusterLeaves(o Options) []leaf {
	server := []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}
	client := []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	const masters = "system:masters"
	return []leaf{
		{
			name: certAPIServer, commonName: "kube-apiserver", usage: server,
			dnsNames:  []string{"localhost", "kubernetes", "kubernetes.default", "kubernetes.default.svc"},
			addresses: []net.IP{net.IPv4(127, 0, 0, 1), net.ParseIP(o.Address), o.firstServiceIP()},
		},
		{name: certKubeletClient, commonName: "kube-apiserver-kubelet-client", organization: []string{masters}, usage: client},
		{name: string(Admin), commonName: "fairlead-admin", organization: []string{masters}, usage: client},
		{name: string(ControllerManager), commonName: "system:kube-controller-manager", usage: client},
		{name: string(Scheduler), commonName: "system:kube-scheduler", usage: client},
		{name: string(Kubelet), commonName: "system:node:" + NodeName, organization: []string{"system:nodes"}, usage: client},
		{name: string(KubeProxy), commonName: "system:kube-proxy", usage: client},
	}
}

func etcdLeaves() []leaf {
	loopback := []net.IP{net.IPv4(127, 0, 0, 1)}
	return []leaf{
		// An etcd member also connects as a client, to itself and to its peers.
		{
			name: certEtcd, commonName: "etcd", addresses: loopback,
			usage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		},
		{name: certEtcdClient, commonName: "kube-apiserver", usage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}},
	}
}
