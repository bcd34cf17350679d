package worker_test

import (
	"strings"
	"testing"
)

// TestPermanentlyRejectedObjects checks that a permanent rejection is reported immediately and names the object.
func TestPermanentlyRejectedObjects(t *testing.T) {
	t.Parallel()
	w := newAddonWorld(t)
	w.run()
	large := strings.Repeat("0123456789abcdef", 100_000) // more than etcd stores in one object
	for name, c := range map[string]struct{ text, want string }{
		"an invalid name": {
			"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: No_Name, namespace: NS}\n---\n",
			`ConfigMap NS/No_Name: dry run: ConfigMap "No_Name" is invalid: metadata.name: Invalid value`,
		},
		"a namespace that does not exist": {
			"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: shop, namespace: nowhere}\n---\n",
			`ConfigMap nowhere/shop: namespaces "nowhere" not found: set createNamespace, or create the namespace`,
		},
		"an unknown kind": {
			"apiVersion: hostile.example.com/v1\nkind: Nothing\nmetadata: {name: shop, namespace: NS}\n---\n",
			"Nothing.hostile.example.com NS/shop: the cluster does not serve its kind, and the add-on has no CustomResourceDefinition for it",
		},
		"a ConfigMap that is too large": {configMapManifest("shop", large), `ConfigMap NS/shop: dry run: ConfigMap "shop" is invalid: []: Too long`},
		"a custom resource that is too large": {
			strings.NewReplacer("loss.example.com", "hostile.example.com", "text: a", "text: "+large).Replace(gadgets + gadget),
			"Gadget.hostile.example.com NS/one: apply the object: etcdserver: request is too large",
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := *w
			w.t = t // a failure stops only this subtest
			o := w.create(c.text)
			want := strings.ReplaceAll(c.want, "NS", o.Name)
			if now := w.await(o, "the error is reported", failing("")); !strings.Contains(now.Status.Message, want) {
				t.Errorf("the message is %q, want %q", now.Status.Message, want)
			}
			w.source.set(o.Name, configMapManifest("shop", "red"))
			w.editAndAwait(o, "synced without the rejected object", synced)
		})
	}
	w.deleteKind("hostile.example.com")
}
