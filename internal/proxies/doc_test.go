// Package proxies_test tests several packages below this directory in one binary, because linking the Kubernetes
// client is slow. Each file name starts with the package under test.
package proxies_test
