package pools

import (
	"strings"
	"unicode"

	corev1 "k8s.io/api/core/v1"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// NoLogin is the value of Import.Login that removes a pool's shared login.
const NoLogin = "none"

// annotationLogin marks a Secret whose login an import has written. One that a person has added is never deleted.
const annotationLogin = "crawl.example.com/imported-login"

// SharesLogin reports whether the entries that have no login get one after the import.
func (i *Import) SharesLogin(pool *crawl.ProxyPool) bool {
	return i.Login != NoLogin && (i.Login != "" || pool.Spec.Template.Spec.AuthSecretRef != nil)
}

// setLogin makes the pool's members read their shared login from the list's Secret. No error quotes the login.
func (i *Import) setLogin(pool *crawl.ProxyPool) error {
	switch {
	case i.Login == "":
	case i.joined && pool.ResourceVersion != "":
		return RefusedError("the login would also apply to the pool's current proxies; give it in the list, or import into another pool")
	case i.Login == NoLogin:
		pool.Spec.Template.Spec.AuthSecretRef = nil
	case strings.Index(i.Login, ":") < 1 || strings.ContainsFunc(i.Login, unicode.IsControl):
		return RefusedError("the login must be user:password on one line, or " + NoLogin)
	default:
		pool.Spec.Template.Spec.AuthSecretRef = &crawl.LocalSecretRef{Name: pool.ListSecretName()}
	}

	return nil
}

func (i *Import) fillLogin(secret *corev1.Secret) {
	if user, password, given := strings.Cut(i.Login, ":"); given {
		secret.Data[crawl.SecretKeyUsername] = []byte(user)
		secret.Data[crawl.SecretKeyPassword] = []byte(password)
		secret.Annotations[annotationLogin] = "true"
	} else if i.Login == NoLogin && secret.Annotations[annotationLogin] != "" {
		delete(secret.Data, crawl.SecretKeyUsername)
		delete(secret.Data, crawl.SecretKeyPassword)
		delete(secret.Annotations, annotationLogin)
	}
}
