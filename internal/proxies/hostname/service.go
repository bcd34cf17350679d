package hostname

import "regexp"

var serviceName = regexp.MustCompile(`^([a-z0-9-]+)\.([a-z0-9-]+)\.svc(\.cluster\.local\.?)?$`)

// Service splits the DNS name of a Kubernetes Service. It returns empty strings for any other host.
func Service(host string) (name, namespace string) {
	if match := serviceName.FindStringSubmatch(host); match != nil {
		return match[1], match[2]
	}

	return "", ""
}
