package controlplane

import (
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"example.com/fairlead/deploy/local/child"
)

// Executable names, which also name the child processes.
const (
	programEtcd              = "etcd"
	programAPIServer         = "kube-apiserver"
	programControllerManager = "kube-controller-manager"
	programScheduler         = "kube-scheduler"
)

// Programs returns the executables that Start requires.
func Programs() []string { return []string{programEtcd, programAPIServer} }

// ControllerPrograms returns the executables that StartControllers and StartScheduler require.
func ControllerPrograms() []string { return []string{programControllerManager, programScheduler} }

func (c *ControlPlane) etcd() child.Spec {
	spec := child.Spec{Name: programEtcd, Command: c.command(programEtcd, c.etcdFlags(filepath.Join(c.options.Dir, "etcd"))...)}

	// With a prefix, etcd listens on the loopback address of another network namespace.
	if len(c.options.Prefix) == 0 {
		spec.Check = c.checkEtcd
	}

	return spec
}

func (c *ControlPlane) etcdFlags(dataDir string) []string {
	client := "https://127.0.0.1:" + strconv.Itoa(c.options.EtcdPort)
	// A single member has no peers, so any free port will do.
	const peer = "https://127.0.0.1:0"
	args := []string{
		"--data-dir=" + dataDir,
		"--listen-client-urls=" + client,
		"--advertise-client-urls=" + client,
		"--listen-peer-urls=" + peer,
		"--initial-advertise-peer-urls=" + peer,
		"--initial-cluster=default=" + peer,
		"--client-cert-auth",
		"--trusted-ca-file=" + certFile(c.pkiDir, authorityEtcd),
		"--cert-file=" + certFile(c.pkiDir, certEtcd),
		"--key-file=" + keyFile(c.pkiDir, certEtcd),
		"--peer-client-cert-auth",
		"--peer-trusted-ca-file=" + certFile(c.pkiDir, authorityEtcd),
		"--peer-cert-file=" + certFile(c.pkiDir, certEtcd),
		"--peer-key-file=" + keyFile(c.pkiDir, certEtcd),
	}
	if c.options.LowMemory {
		// By default, etcd retains five log files of 64 MB, even after a snapshot has covered them.
		args = append(args, "--max-wals=2")
	}
	if !c.options.Fsync {
		args = append(args, "--unsafe-no-fsync")
	}
	return args
}

func (c *ControlPlane) apiServer() child.Spec {
	o := c.options
	args := []string{
		"--etcd-servers=https://127.0.0.1:" + strconv.Itoa(o.EtcdPort),
		"--etcd-cafile=" + certFile(c.pkiDir, authorityEtcd),
		"--etcd-certfile=" + certFile(c.pkiDir, certEtcdClient),
		"--etcd-keyfile=" + keyFile(c.pkiDir, certEtcdClient),
		"--bind-address=" + o.Address,
		"--advertise-address=" + o.Address,
		"--secure-port=" + strconv.Itoa(o.Port),
		"--tls-cert-file=" + certFile(c.pkiDir, certAPIServer),
		"--tls-private-key-file=" + keyFile(c.pkiDir, certAPIServer),
		"--client-ca-file=" + certFile(c.pkiDir, authorityCluster),
		"--kubelet-client-certificate=" + certFile(c.pkiDir, certKubeletClient),
		"--kubelet-client-key=" + keyFile(c.pkiDir, certKubeletClient),
		"--kubelet-preferred-address-types=InternalIP",
		"--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file=" + keyFile(c.pkiDir, keyServiceAccount),
		"--service-account-signing-key-file=" + keyFile(c.pkiDir, keyServiceAccount),
		"--service-cluster-ip-range=" + o.ServiceCIDR,
		"--authorization-mode=Node,RBAC",
		"--enable-admission-plugins=NodeRestriction",
		"--allow-privileged=true",
		"--profiling=false",
	}
	if o.LowMemory {
		args = append(args, "--watch-cache=false", "--enable-priority-and-fairness=false",
			"--runtime-config=apps/v1=false,batch/v1=false,autoscaling/v1=false,autoscaling/v2=false,policy/v1=false")
	}
	if strings.HasPrefix(o.Address, "127.") {
		// kube-apiserver would publish its address as the endpoint of the "kubernetes" Service, but endpoints must
		// not be loopback addresses.
		args = append(args, "--endpoint-reconciler-type=none")
	}
	return child.Spec{
		Name:    programAPIServer,
		Command: c.command(programAPIServer, args...),
		// At shutdown, kube-apiserver waits up to a minute for open watches. Killing it sooner is safe, because
		// its state is in etcd.
		Grace:        3 * time.Second,
		KeepsNothing: true,
		// At its start, kube-apiserver issues a certificate with which it calls itself, and it never renews that.
		// The shortest lifetime in any version is a year.
		MaxAge: 300 * 24 * time.Hour,
		Check:  c.checkAPIServer,
	}
}

// StartControllers runs kube-controller-manager with the given controllers ("*" for the default set). Without
// the namespace controller, namespace deletion never completes.
func (c *ControlPlane) StartControllers(controllers ...string) error {
	config, err := c.IdentityFile(ControllerManager)
	if err != nil {
		return err
	}
	args := append(c.clientFlags(config),
		"--controllers="+strings.Join(controllers, ","),
		"--use-service-account-credentials",
		"--service-account-private-key-file="+keyFile(c.pkiDir, keyServiceAccount),
		"--root-ca-file="+certFile(c.pkiDir, authorityCluster),
	)
	_, err = c.group.Start(child.Spec{
		Name:    programControllerManager,
		Command: c.command(programControllerManager, args...),
	})
	return err
}

// StartScheduler runs kube-scheduler.
func (c *ControlPlane) StartScheduler() error {
	config, err := c.IdentityFile(Scheduler)
	if err != nil {
		return err
	}
	_, err = c.group.Start(child.Spec{
		Name:    programScheduler,
		Command: c.command(programScheduler, c.clientFlags(config)...),
	})
	return err
}

// clientFlags returns the flags common to the scheduler and the controller manager. --secure-port=0 turns off
// their HTTPS servers, so neither needs a port.
func (c *ControlPlane) clientFlags(kubeconfig string) []string {
	return []string{
		"--kubeconfig=" + kubeconfig,
		"--authentication-kubeconfig=" + kubeconfig,
		"--authorization-kubeconfig=" + kubeconfig,
		"--leader-elect=false",
		"--secure-port=0",
		"--profiling=false",
	}
}

// IdentityFile writes a kubeconfig for an identity into the state directory and returns its path.
func (c *ControlPlane) IdentityFile(who Identity) (string, error) {
	path := filepath.Join(c.pkiDir, string(who)+".kubeconfig")
	return path, c.WriteKubeconfig(path, who)
}

// AuthorityFile returns the path of the cluster's CA certificate.
func (c *ControlPlane) AuthorityFile() string { return certFile(c.pkiDir, authorityCluster) }

// EssentialControllers returns the controllers that a cluster without nodes needs to complete the deletion of
// namespaces and owned objects, and to fill in the ClusterRoles admin, edit and view.
func EssentialControllers() []string {
	return []string{"namespace-controller", "garbage-collector-controller", "clusterrole-aggregation-controller"}
}
