// Package syncs_test disturbs running syncs, and judges the fairlead binary by the cluster, the status and Temporal's
// list of workflows. Kubernetes' own controllers create the pods, and the test plays the kubelet and the user.
//
// A finding is either a wrong order of events or a right state that never comes. The fixed delays only give a mistake
// time to happen, so a slow machine can hide a finding, but does not cause one.
package syncs_test
