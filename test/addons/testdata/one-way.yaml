apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: one-way}
provisioner: example.test/none
allowVolumeExpansion: true
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: one-way}
spec:
  matchConstraints:
    objectSelector: {matchLabels: {one-way: "true"}}
    resourceRules: [{apiGroups: [""], apiVersions: [v1], resources: [configmaps], operations: [CREATE, UPDATE, DELETE]}]
  validations:
  - expression: "object != null && has(object.data) && (oldObject == null || int(object.data.version) >= int(oldObject.data.version))"
    message: a migration cannot be undone
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: one-way}
spec: {policyName: one-way, validationActions: [Deny]}
