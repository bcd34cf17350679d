package contexts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	authenticationv1 "k8s.io/api/authentication/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"example.com/fairlead/api/client"
	"example.com/fairlead/internal/pkg/access"
)

// What the chart sets, in deploy/charts/fairlead/templates.
const (
	labelRelease   = "app.kubernetes.io/instance"
	labelComponent = "app.kubernetes.io/component"
	labelChart     = "app.kubernetes.io/name=fairlead"
	// chartPods includes the workers, so that a release is not overlooked while its API pod is being recreated.
	chartPods = labelChart + "," + labelComponent + " in (api,worker)"

	componentAPI      = "api"
	componentTemporal = "temporal"
	apiPort           = "8090"
	temporalPort      = "7233"
	temporalUIPort    = "8233"

	tokensVolume        = "tokens"
	annotationReadToken = "fairlead.rendimiento.ai/read-token-secret" // #nosec G101 -- a key, not a token

	// usualNamespace is where the manual installs the chart.
	usualNamespace = "fairlead-system"
)

// release is a Helm release of the chart.
type release struct {
	kube *kubernetes.Clientset
	// http authenticates to Kubernetes.
	http            *http.Client
	namespace, name string
}

// installation is a release whose token has been read.
type installation struct {
	*release

	// pod is an API pod, or a worker while there is none.
	pod      corev1.Pod
	api      client.Options
	readOnly bool
}

func connectToChart(ctx context.Context, kubeconfig clientcmd.ClientConfig, warn func(...any)) (in installation, err error) {
	in.release, err = openCluster(kubeconfig)
	if err != nil {
		return installation{}, err
	}

	setup, cancel := context.WithTimeout(ctx, kubernetesTimeout)
	defer cancel()

	pods, err := in.listPods(setup)
	if err != nil {
		return installation{}, err
	}

	in.pod, err = chooseRelease(pods)
	if err != nil {
		return installation{}, err
	}

	in.namespace = in.pod.Namespace
	in.name = in.pod.Labels[labelRelease]

	token, err := in.readTokens(setup, in.pod, warn)
	if err != nil {
		return installation{}, err
	}

	in.readOnly = token.operator == ""
	transport := userTransport{user: in.user(setup), next: in.transport(componentAPI, apiPort)}
	// The host only labels error messages, because the transport chooses the pod.
	in.api = client.Options{URL: "http://" + in.name + "." + in.namespace, Token: cmp.Or(token.operator, token.read), HTTPClient: &http.Client{Transport: transport}}

	err = in.tryForward(setup)
	if errors.Is(err, errMayNotForward) {
		proxy := in.newServiceProxy()
		transport.next = proxy
		in.api.HTTPClient.Transport = transport

		return in, proxy.check(setup, in.api.Token, in.pod.Labels[labelComponent] == componentAPI && isReady(in.pod))
	}

	// The client retries every error of a dial. That suits a restarting pod, but not a refusal.
	if refused, ok := errors.AsType[refusedError](err); ok {
		return installation{}, refused
	}

	return in, nil
}

// tryForward returns the error of a port-forward to the API. It ignores one that only a pod that is not ready may cause.
func (in installation) tryForward(ctx context.Context) error {
	err := ping(ctx, in.api)
	if err == nil || errors.Is(err, errMayNotForward) || isReady(in.pod) {
		return err
	}

	// Without a ready pod, ping has not asked Kubernetes, which authorizes a port-forward to a pod in any state.
	conn, err := in.forward(ctx, in.pod.Name, apiPort)
	if err == nil {
		_ = conn.Close()
	}

	if errors.Is(err, errMayNotForward) {
		return err
	}

	return nil
}

// nameOf returns the name of a component's Service. The chart names its ServiceAccounts in the same way.
func (in installation) nameOf(component string) string {
	return strings.TrimSuffix(in.pod.Spec.ServiceAccountName, in.pod.Labels[labelComponent]) + component
}

// openCluster returns a release without a name, in the context's namespace.
func openCluster(kubeconfig clientcmd.ClientConfig) (r *release, err error) {
	config, err := kubeconfig.ClientConfig()
	if err != nil {
		return nil, err
	}

	if err := shareAuthProvider(config); err != nil {
		return nil, err
	}

	r = &release{}
	r.namespace, _, _ = kubeconfig.Namespace() // fails only if ClientConfig does

	r.http, err = rest.HTTPClientFor(config)
	if err != nil {
		return nil, err
	}

	r.kube, err = kubernetes.NewForConfigAndClient(config, r.http)

	return r, err
}

// listPods returns the pods of every release that the user can see, and at least one.
func (r *release) listPods(ctx context.Context) (pods []corev1.Pod, err error) {
	selector := metav1.ListOptions{LabelSelector: chartPods}

	list, err := r.kube.CoreV1().Pods(metav1.NamespaceAll).List(ctx, selector)

	switch {
	case err == nil && len(list.Items) == 0:
		return nil, errors.New("the cluster has no pod of Fairlead's chart; for another kind of installation, see `fairlead context add`")
	case !apierrors.IsForbidden(err):
		return list.Items, err
	}

	// The user may have a role in some namespaces only.
	namespaces := slices.Compact([]string{r.namespace, usualNamespace})
	for _, namespace := range namespaces {
		list, err := r.kube.CoreV1().Pods(namespace).List(ctx, selector)
		if err != nil && !apierrors.IsForbidden(err) {
			return nil, err
		}

		pods = append(pods, list.Items...)
	}

	if len(pods) == 0 {
		return nil, fmt.Errorf("missing permission to list pods in Fairlead's namespace; if that is not %s, set it as the context's namespace",
			strings.Join(namespaces, " or "))
	}

	return pods, nil
}

// chooseRelease returns an API pod of the only release, or else of the only one that manages add-ons. While that release
// has no API pod, it returns a worker.
func chooseRelease(pods []corev1.Pod) (corev1.Pod, error) {
	releaseOf := func(p corev1.Pod) string { return p.Namespace + "/" + p.Labels[labelRelease] }

	hasAddons := map[string]bool{}
	for _, p := range pods {
		hasAddons[releaseOf(p)] = strings.Contains(argument(p, "--only="), "addons")
	}

	all := slices.Sorted(maps.Keys(hasAddons))
	chosen := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return len(all) > 1 && !hasAddons[name] })

	if len(chosen) != 1 {
		return corev1.Pod{}, fmt.Errorf("cannot choose among the releases %s, of which %d manage add-ons; name one with `fairlead context add`",
			strings.Join(all, ", "), len(chosen))
	}

	isChosen := func(p corev1.Pod) bool { return releaseOf(p) == chosen[0] }

	i := slices.IndexFunc(pods, func(p corev1.Pod) bool { return isChosen(p) && p.Labels[labelComponent] == componentAPI })
	if i < 0 {
		i = slices.IndexFunc(pods, isChosen)
	}

	return pods[i], nil
}

// argument returns the value of the pod's flag that starts with prefix, or "".
func argument(p corev1.Pod, prefix string) string {
	for _, c := range p.Spec.Containers { // a service mesh may have put its sidecar first
		for _, arg := range c.Args {
			if value, ok := strings.CutPrefix(arg, prefix); ok {
				return value
			}
		}
	}

	return ""
}

// variable returns the value of an environment variable of the pod, or "".
func variable(p corev1.Pod, name string) (value string) {
	for _, c := range p.Spec.Containers {
		for _, v := range c.Env {
			if v.Name == name {
				value = v.Value // the last entry applies
			}
		}
	}

	return value
}

// user returns the name by which Kubernetes knows the user, or "" if it does not say. The token works without it.
func (r *release) user(ctx context.Context) string {
	review, err := r.kube.AuthenticationV1().SelfSubjectReviews().Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	if err != nil {
		return ""
	}

	return access.CleanKubeUser(review.Status.UserInfo.Username)
}

// userTransport adds the Kubernetes user to each request.
type userTransport struct {
	user string
	next http.RoundTripper
}

func (t userTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	request = request.Clone(request.Context())
	request.Header.Set(access.KubeUserHeader, t.user)

	return t.next.RoundTrip(request)
}
