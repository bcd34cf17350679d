//go:build soak

package addons_test

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"example.com/fairlead/deploy/local/localtest"
)

const (
	crdResource         = "customresourcedefinitions.v1.apiextensions.k8s.io"
	deploymentResource  = "deployments.v1.apps"
	certificateResource = "certificates.v1.certs.example"
	templateResource    = "templates.v1.policy.example"

	maxOperatorDelay = 15 * time.Second
)

const constraintCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[1]s.constraints.example}
spec:
  group: constraints.example
  scope: Cluster
  names: {plural: %[1]s, kind: %[2]s}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

// operate stands in for the node, and for each operator whose Deployment is ready.
func (b *bootstrap) operate() {
	b.handle(deploymentResource, b.startDeployment)

	if b.handled["Deployment/certs"] {
		b.handle(certificateResource, b.issueCertificate)
	}

	if b.handled["Deployment/policy"] {
		b.handle(templateResource, b.serveConstraint)
	}
}

// handle calls act once for each object, after a delay that depends only on the seed and the object.
func (b *bootstrap) handle(resource string, act func(*unstructured.Unstructured)) {
	for _, o := range b.list(resource) {
		key := o.GetKind() + "/" + o.GetName()
		if b.due[key].IsZero() {
			b.due[key] = time.Now().Add(time.Duration(seededRandom(b.seed, key).Int64N(int64(maxOperatorDelay))))
		}

		if !b.handled[key] && time.Now().After(b.due[key]) {
			act(o)
			b.handled[key] = true
			b.record(key, "handled")
		}
	}
}

func (b *bootstrap) startDeployment(o *unstructured.Unstructured) {
	if o.GetName() == "traefik" {
		b.launch("traefik", localtest.Program(b, "traefik"), "--global.checknewversion=false", "--global.sendanonymoususage=false",
			"--providers.kubernetesgateway.statusaddress.ip="+b.address(),
			fmt.Sprintf("--entrypoints.http.address=%s:%d", b.address(), b.repo.httpPort),
			fmt.Sprintf("--entrypoints.https.address=%s:%d", b.address(), b.repo.httpsPort))
	}

	b.patchStatus(o, `{"observedGeneration":%d,"replicas":1,"updatedReplicas":1,"readyReplicas":1,"availableReplicas":1,"conditions":[
		{"type":"Available","status":"True"},{"type":"Progressing","status":"True","reason":"NewReplicaSetAvailable"}]}`, o.GetGeneration())
}

// address is where this seed's Traefik listens. The ports are part of the Gateway, so all seeds use the same ones.
func (b *bootstrap) address() string { return fmt.Sprint("127.0.0.", 100+b.seed) }

func (b *bootstrap) issueCertificate(o *unstructured.Unstructured) {
	name, _, _ := unstructured.NestedString(o.Object, "spec", "secretName")
	b.must(b.client.Create(b.Context(), &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: o.GetNamespace(), Name: name},
		Type:       corev1.SecretTypeTLS,
		Data:       map[string][]byte{corev1.TLSCertKey: b.repo.certificate, corev1.TLSPrivateKeyKey: b.repo.key},
	}))
	b.patchStatus(o, `{"conditions":[{"type":"Ready","status":"True"}]}`)
}

// serveConstraint creates the CRD that a Template describes, as Gatekeeper does.
func (b *bootstrap) serveConstraint(o *unstructured.Unstructured) {
	kind, _, _ := unstructured.NestedString(o.Object, "spec", "kind")
	crd := &unstructured.Unstructured{}
	b.must(yaml.Unmarshal(fmt.Appendf(nil, constraintCRD, o.GetName(), kind), crd))
	b.must(b.client.Create(b.Context(), crd))
	b.patchStatus(o, `{"conditions":[{"type":"Ready","status":"True"}]}`)
}

func (b *bootstrap) patchStatus(o *unstructured.Unstructured, format string, args ...any) {
	patch := `{"status":` + fmt.Sprintf(format, args...) + `}`
	b.must(b.client.Status().Patch(b.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))))
}

func seededRandom(seed int, purpose string) *rand.Rand {
	return rand.New(rand.NewChaCha8(sha256.Sum256(fmt.Append(nil, seed, purpose)))) // #nosec G404 -- a run must be repeatable
}
