# Refuses updates of the ConfigMap app, but not their dry runs, so no plan predicts the refusal.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: refused-writes}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [configmaps], resourceNames: [app], operations: [UPDATE]}]
  validations:
  - expression: request.dryRun
    message: writes are refused
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: refused-writes}
spec: {policyName: refused-writes, validationActions: [Deny]}
