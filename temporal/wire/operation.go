package wire

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Workflow types of operations. An operation is a child of the workflow of an Addon or a Proxy. Its duration and
// outcome are those of the work.
const (
	WorkflowAddonSync      = "SyncAddon"
	WorkflowAddonRollback  = "RollBackAddon"
	WorkflowAddonUninstall = "UninstallAddon"

	WorkflowProxyCreate  = "CreateProxy"
	WorkflowProxyReplace = "ReplaceProxy"
	WorkflowProxyDelete  = "DeleteProxy"
)

// ActivityWake signals an object's workflow, and starts it if it is not running. A canceled operation runs it. Its
// input is an AddonRef on QueueAddons, and a ProxyRef on QueueMain.
const ActivityWake = "WakeObjectWorkflow"

// AddonOperations returns the workflow types of an Addon's operations.
func AddonOperations() []string {
	return []string{WorkflowAddonSync, WorkflowAddonRollback, WorkflowAddonUninstall}
}

// ProxyOperations returns the workflow types of a Proxy's operations.
func ProxyOperations() []string {
	return []string{WorkflowProxyCreate, WorkflowProxyReplace, WorkflowProxyDelete}
}

// IsOperation reports whether a workflow type is that of an operation.
func IsOperation(workflowType string) bool {
	return slices.Contains(AddonOperations(), workflowType) || slices.Contains(ProxyOperations(), workflowType)
}

var operationVerbs = map[string]string{
	WorkflowAddonSync:      "sync",
	WorkflowAddonRollback:  "rollback",
	WorkflowAddonUninstall: "uninstall",
	WorkflowProxyCreate:    "create",
	WorkflowProxyReplace:   "replace",
	WorkflowProxyDelete:    "delete",
}

// OperationID returns the workflow ID of an operation, such as addon/podinfo/sync/7-3f9a1c2e. objectID is an AddonID
// or a ProxyID, and number counts that object's operations. The suffix is the start of the object's UID, so that a
// recreated object has IDs of its own.
func OperationID(objectID, workflowType string, number int) string {
	uid := strings.LastIndex(objectID, "/") + 1

	return fmt.Sprintf("%s%s/%d-%.8s", objectID[:uid], operationVerbs[workflowType], number, objectID[uid:])
}

// OperationNumber returns the number in an OperationID, or 0 if it has none.
func OperationNumber(id string) int {
	digits, _, _ := strings.Cut(id[strings.LastIndex(id, "/")+1:], "-")
	number, _ := strconv.Atoi(digits)

	return number
}
