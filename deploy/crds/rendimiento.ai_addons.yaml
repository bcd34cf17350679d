---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: addons.rendimiento.ai
spec:
  group: rendimiento.ai
  names:
    categories:
    - fairlead
    kind: Addon
    listKind: AddonList
    plural: addons
    shortNames:
    - radd
    singular: addon
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.phase
      name: Phase
      type: string
    - jsonPath: .spec.namespace
      name: Namespace
      type: string
    - jsonPath: .status['summary.version','summary.running','revision']
      name: Revision
      type: string
    - jsonPath: .status.summary['pendingVersion','pending']
      name: Pending
      type: string
    - jsonPath: .status.summary.waitingFor
      name: Waiting
      type: string
    - jsonPath: .status.summary.until
      name: Until
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .status.health.status
      name: Health
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 1
      type: string
    - jsonPath: .status.rollback.revision
      name: Rolled-Back-To
      type: integer
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          Addon is cluster software that Fairlead renders from a Helm chart or a git folder, applies,
          and keeps in sync.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec is the desired state of the add-on.
            properties:
              adopt:
                description: |-
                  adopt allows taking over objects managed by Helm, Argo CD or Flux, provided none of them
                  would change. With nothing to take over, the first sync is a normal install.
                type: boolean
              allowAdoptChanges:
                description: allowAdoptChanges allows taking over existing objects
                  (see adopt) even if that changes them.
                type: boolean
              approve:
                description: approve approves the plan with this hash (status.plan.hash)
                  and no other.
                maxLength: 80
                type: string
                x-kubernetes-validations:
                - message: 'approve must be a full plan hash of 52 characters: copy
                    it from status.plan.hash'
                  rule: self.matches('^([0-9a-v]{52})?$')
              category:
                description: category groups add-ons for display, for example storage.
                maxLength: 1024
                type: string
              crds:
                description: |-
                  crds controls the CustomResourceDefinitions in a chart's crds folders. Apply, the default,
                  creates and updates them; Create only creates missing ones, as Helm does; Skip ignores them.
                enum:
                - Apply
                - Create
                - Skip
                type: string
              createNamespace:
                description: |-
                  createNamespace creates spec.namespace if it is missing. An existing namespace is not
                  modified.
                type: boolean
              decryption:
                description: decryption decrypts files that SOPS encrypted.
                properties:
                  keyService:
                    description: |-
                      keyService decrypts with the worker's SOPS key service, which can use cloud KMS, Vault, PGP and age keys.
                      The identities in secretRef are tried first.
                    type: boolean
                  secretRef:
                    description: |-
                      secretRef names a Secret that holds age identities (private keys). Every entry of the Secret is read,
                      whatever its name.
                    properties:
                      name:
                        description: name is the name of the Secret or ConfigMap.
                        maxLength: 253
                        minLength: 1
                        type: string
                      namespace:
                        description: namespace is the namespace of the Secret or ConfigMap.
                          Defaults to the namespace that Fairlead runs in.
                        maxLength: 63
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                        type: string
                    required:
                    - name
                    type: object
                type: object
                x-kubernetes-validations:
                - message: set decryption.secretRef, decryption.keyService or both
                  rule: has(self.secretRef) || has(self.keyService) && self.keyService
              dependsOn:
                description: |-
                  dependsOn names add-ons that must be Synced and healthy before this one syncs. A rollback or a deletion
                  does not wait for them.
                items:
                  description: Dependency refers to another add-on.
                  properties:
                    name:
                      description: name is the name of the Addon to wait for.
                      maxLength: 63
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              description:
                description: description is free text for display.
                maxLength: 65536
                type: string
              directory:
                description: directory selects the files of a folder that has no kustomization.
                properties:
                  exclude:
                    description: exclude skips the files that match one of these patterns.
                    items:
                      maxLength: 1024
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  include:
                    description: include reads only the files that match one of these
                      patterns.
                    items:
                      maxLength: 1024
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  recurse:
                    description: recurse reads subfolders too.
                    type: boolean
                type: object
              healthChecks:
                description: healthChecks decide the health of kinds that Fairlead
                  does not know, such as custom resources.
                items:
                  description: |-
                    HealthCheck decides the health of a kind of object with CEL expressions, as an entry of Flux's healthCheckExprs
                    does. The expressions are evaluated in the order inProgress, failed, current, and the first that is true decides.
                  properties:
                    apiVersion:
                      description: apiVersion names the API group of the objects,
                        such as cert-manager.io/v1. The version is ignored.
                      maxLength: 317
                      minLength: 1
                      type: string
                    current:
                      description: current is true for a healthy object.
                      maxLength: 4096
                      minLength: 1
                      type: string
                    failed:
                      description: failed is true for an object that has failed.
                      maxLength: 4096
                      type: string
                    inProgress:
                      description: inProgress is true for an object that is still
                        being reconciled.
                      maxLength: 4096
                      type: string
                    kind:
                      description: |-
                        kind is the kind of the objects. Without it, the check covers the kinds of the group that have no check of
                        their own.
                      maxLength: 63
                      type: string
                  required:
                  - apiVersion
                  - current
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              helmVersion:
                description: |-
                  helmVersion is the version that the chart sees as .Capabilities.HelmVersion, such as v4.0.0.
                  From v4, the documents of a values file are merged and null defaults are dropped, as in Helm 4. The template
                  engine and its functions remain those of Helm 3.
                maxLength: 63
                pattern: ^(v?[0-9]+\.[0-9]+\.[0-9]+([-+][-+.0-9A-Za-z]+)?)?$
                type: string
              hookTimeout:
                description: hookTimeout is the timeout for each hook, in seconds.
                  Defaults to 600.
                format: int32
                maximum: 86400
                minimum: 0
                type: integer
              ignoreDifferences:
                description: ignoreDifferences lists fields whose live values are
                  preserved.
                items:
                  description: IgnoredDifference selects fields whose live values
                    are preserved.
                  properties:
                    group:
                      description: group is the API group of the objects. It is empty
                        for the core group.
                      maxLength: 253
                      type: string
                    jsonPointers:
                      description: jsonPointers are the JSON pointers of the fields
                        to ignore, such as /spec/replicas. * stands for every item
                        of a list or key of a map.
                      items:
                        maxLength: 1024
                        pattern: ^(/([^/~]|~[01])*)+$
                        type: string
                      maxItems: 32
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    kind:
                      description: kind is the kind of the objects, such as Deployment.
                      maxLength: 63
                      minLength: 1
                      type: string
                    name:
                      description: name limits the rule to objects with this name.
                        By default, all names match.
                      maxLength: 253
                      type: string
                    namespace:
                      description: namespace limits the rule to one namespace. By
                        default, all namespaces match.
                      maxLength: 63
                      type: string
                  required:
                  - jsonPointers
                  - kind
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              ignoreMissingValuesFiles:
                description: ignoreMissingValuesFiles skips the valuesFiles that do
                  not exist.
                type: boolean
              images:
                description: images replace container images in the rendered objects
                  and hooks, after patches.
                items:
                  description: Image replaces the name, tag or digest of a container
                    image.
                  properties:
                    digest:
                      description: digest replaces the tag with a digest.
                      maxLength: 253
                      type: string
                    name:
                      description: name is the image to replace, without its tag.
                      maxLength: 1024
                      minLength: 1
                      type: string
                    newName:
                      description: newName replaces the name.
                      maxLength: 1024
                      type: string
                    newTag:
                      description: newTag replaces the tag.
                      maxLength: 253
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              kustomize:
                description: |-
                  kustomize overrides fields of the git folder's kustomization. If the folder has no kustomization, one is
                  generated, as in Flux.
                properties:
                  commonAnnotations:
                    additionalProperties:
                      type: string
                    description: commonAnnotations are added to objects and templates.
                    type: object
                  commonLabels:
                    additionalProperties:
                      type: string
                    description: commonLabels are added to objects, templates and
                      selectors.
                    type: object
                  commonMetadata:
                    description: commonMetadata is set on the objects only, not on
                      their templates or selectors, as in Flux.
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: annotations are the annotations to set.
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: labels are the labels to set.
                        type: object
                    type: object
                  components:
                    description: components are paths of kustomize components, relative
                      to the folder.
                    items:
                      maxLength: 1024
                      minLength: 1
                      type: string
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  ignoreMissingComponents:
                    description: ignoreMissingComponents skips the components that
                      do not exist.
                    type: boolean
                  images:
                    description: images are merged into the kustomization's images.
                    items:
                      description: Image replaces the name, tag or digest of a container
                        image.
                      properties:
                        digest:
                          description: digest replaces the tag with a digest.
                          maxLength: 253
                          type: string
                        name:
                          description: name is the image to replace, without its tag.
                          maxLength: 1024
                          minLength: 1
                          type: string
                        newName:
                          description: newName replaces the name.
                          maxLength: 1024
                          type: string
                        newTag:
                          description: newTag replaces the tag.
                          maxLength: 253
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  labels:
                    additionalProperties:
                      type: string
                    description: labels are added to objects and templates, but not
                      to selectors.
                    type: object
                  namePrefix:
                    description: namePrefix is prepended to the names of all objects.
                    maxLength: 253
                    type: string
                  nameSuffix:
                    description: nameSuffix is appended to the names of all objects.
                    maxLength: 253
                    type: string
                  namespace:
                    description: namespace moves all objects to this namespace, like
                      Flux's targetNamespace.
                    maxLength: 63
                    pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                    type: string
                  patches:
                    description: patches are appended to the kustomization's patches.
                    items:
                      description: Patch is a kustomize patch.
                      properties:
                        patch:
                          description: patch is a strategic merge patch or a JSON
                            6902 patch, as YAML or JSON text.
                          maxLength: 65536
                          minLength: 1
                          type: string
                        target:
                          description: |-
                            target selects the objects to patch. A JSON 6902 patch requires it; a strategic merge
                            patch defaults to the object it names.
                          properties:
                            annotationSelector:
                              description: annotationSelector matches annotations,
                                in label selector syntax.
                              maxLength: 1024
                              type: string
                            group:
                              description: group is the API group.
                              maxLength: 253
                              type: string
                            kind:
                              description: kind is the object kind.
                              maxLength: 253
                              type: string
                            labelSelector:
                              description: labelSelector is a label selector, such
                                as app=web.
                              maxLength: 1024
                              type: string
                            name:
                              description: name is the object name.
                              maxLength: 253
                              type: string
                            namespace:
                              description: namespace is the object namespace.
                              maxLength: 253
                              type: string
                            version:
                              description: version is the API version.
                              maxLength: 253
                              type: string
                          type: object
                      required:
                      - patch
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                  replicas:
                    description: replicas set the replica counts of workloads.
                    items:
                      description: Replica sets the replica count of a workload.
                      properties:
                        count:
                          description: count is the number of replicas.
                          format: int64
                          minimum: 0
                          type: integer
                        name:
                          description: name is the name of the workload.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - count
                      - name
                      type: object
                    maxItems: 64
                    type: array
                    x-kubernetes-list-type: atomic
                type: object
              manualSync:
                description: |-
                  manualSync requires approval for every change, including drift correction. An automatic rollback needs no
                  approval of its own.
                type: boolean
              namespace:
                description: namespace is the Helm release namespace and the default
                  for objects that specify none.
                maxLength: 63
                minLength: 1
                pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                type: string
              namespaceMetadata:
                description: |-
                  namespaceMetadata sets labels and annotations on the namespace named in spec.namespace. If this field is set,
                  the add-on creates and manages that namespace, but never deletes it.
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: annotations are the annotations to set.
                    type: object
                  labels:
                    additionalProperties:
                      type: string
                    description: labels are the labels to set.
                    type: object
                type: object
              omit:
                description: |-
                  omit drops the matching objects from the git folder's manifests, such as a HelmRelease that source.helm
                  replaces.
                items:
                  description: |-
                    PatchTarget selects the objects that match all of its fields. Group, version, kind,
                    namespace and name are anchored regular expressions.
                  properties:
                    annotationSelector:
                      description: annotationSelector matches annotations, in label
                        selector syntax.
                      maxLength: 1024
                      type: string
                    group:
                      description: group is the API group.
                      maxLength: 253
                      type: string
                    kind:
                      description: kind is the object kind.
                      maxLength: 253
                      type: string
                    labelSelector:
                      description: labelSelector is a label selector, such as app=web.
                      maxLength: 1024
                      type: string
                    name:
                      description: name is the object name.
                      maxLength: 253
                      type: string
                    namespace:
                      description: namespace is the object namespace.
                      maxLength: 253
                      type: string
                    version:
                      description: version is the API version.
                      maxLength: 253
                      type: string
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              parameters:
                description: parameters set single values, as helm --set does. They
                  override all other values.
                items:
                  description: Parameter sets one chart value.
                  properties:
                    forceString:
                      description: forceString reads the value as helm --set-string
                        does.
                      type: boolean
                    name:
                      description: name is the path of the value, such as image.tag
                        or hosts[0].
                      maxLength: 1024
                      minLength: 1
                      type: string
                    value:
                      description: |-
                        value is parsed like a value of helm --set, except that commas need no escaping. Commas separate items only
                        if the whole value is a list in braces, such as {a,b}.
                      maxLength: 65536
                      type: string
                  required:
                  - name
                  type: object
                maxItems: 128
                type: array
                x-kubernetes-list-type: atomic
              patches:
                description: patches are kustomize patches, applied in order to the
                  rendered objects and hooks.
                items:
                  description: Patch is a kustomize patch.
                  properties:
                    patch:
                      description: patch is a strategic merge patch or a JSON 6902
                        patch, as YAML or JSON text.
                      maxLength: 65536
                      minLength: 1
                      type: string
                    target:
                      description: |-
                        target selects the objects to patch. A JSON 6902 patch requires it; a strategic merge
                        patch defaults to the object it names.
                      properties:
                        annotationSelector:
                          description: annotationSelector matches annotations, in
                            label selector syntax.
                          maxLength: 1024
                          type: string
                        group:
                          description: group is the API group.
                          maxLength: 253
                          type: string
                        kind:
                          description: kind is the object kind.
                          maxLength: 253
                          type: string
                        labelSelector:
                          description: labelSelector is a label selector, such as
                            app=web.
                          maxLength: 1024
                          type: string
                        name:
                          description: name is the object name.
                          maxLength: 253
                          type: string
                        namespace:
                          description: namespace is the object namespace.
                          maxLength: 253
                          type: string
                        version:
                          description: version is the API version.
                          maxLength: 253
                          type: string
                      type: object
                  required:
                  - patch
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              protectFrom:
                description: |-
                  protectFrom annotates the objects so that the tool that managed them before cannot delete them, even if its
                  app is created again. It does not affect Fairlead's own pruning or uninstall.
                enum:
                - ArgoCD
                - Flux
                type: string
              prune:
                description: prune deletes objects that were removed from the source.
                type: boolean
              releaseName:
                description: releaseName is the Helm release name. Defaults to the
                  add-on's name.
                maxLength: 53
                pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*)?$
                type: string
              remediation:
                description: remediation controls what happens when an upgrade fails.
                properties:
                  rollback:
                    description: |-
                      rollback returns to the last healthy release when an upgrade fails or is not healthy within
                      timeout. The failed upgrade is not retried until the definition changes or someone syncs.
                    type: boolean
                  timeout:
                    description: |-
                      timeout is how long an install, upgrade or rollback may take to become healthy, such as 90s or 1h30m.
                      It also applies without rollback. Defaults to 5m.
                    maxLength: 18
                    pattern: ^([0-9]{1,5}h)?([0-9]{1,5}m)?([0-9]{1,5}s)?$
                    type: string
                type: object
              removeKubectlFields:
                description: |-
                  removeKubectlFields treats a field that was added with kubectl as drift, and removes it. Replicas, the fields in
                  ignoreDifferences and those of controllers are retained. By default, such a field is only reported. A field that a
                  chart's hook sets with kubectl is removed too, unless it is in ignoreDifferences.
                type: boolean
              replacePolicy:
                default: Never
                description: |-
                  replacePolicy controls changes to immutable fields. With the policy Never, such a change blocks the sync.
                  With OnApproval, the object is deleted and recreated once the plan is approved. A finished Job whose manifest has
                  changed needs no approval if it has Flux's force annotation, or Argo CD's options Force=true and Replace=true.
                enum:
                - Never
                - OnApproval
                type: string
              serviceAccountRef:
                description: |-
                  serviceAccountRef confines the add-on to the permissions of a ServiceAccount. Fairlead impersonates it to
                  plan, apply, run hooks, correct drift and prune, for a chart's lookups, and to read every Secret and
                  ConfigMap that the spec refers to. Without it, the add-on is applied as a cluster administrator.
                properties:
                  name:
                    description: name is the name of the ServiceAccount.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type: string
                  namespace:
                    description: namespace is the namespace of the ServiceAccount.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                    type: string
                required:
                - name
                - namespace
                type: object
              skipHooks:
                description: skipHooks disables all hooks.
                type: boolean
              skipSchemaValidation:
                description: skipSchemaValidation skips checking the values against
                  the chart's values.schema.json.
                type: boolean
              source:
                description: source is the chart, the git folder, or both; or the
                  OCI artifact.
                properties:
                  git:
                    description: |-
                      git is a folder in a git repository. If source.helm is also set, the repository supplies additional
                      manifests and the files in spec.valuesFiles.
                    properties:
                      credentialsSecretRef:
                        description: |-
                          credentialsSecretRef names a Secret with the repository's credentials, such as username and
                          password, or token. They are sent only to the repository's host.
                        properties:
                          name:
                            description: name is the name of the Secret.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      dependencies:
                        description: |-
                          dependencies configures the download of the charts that the folder refers to: the dependencies in a
                          Chart.yaml, and the charts that a kustomization names.
                        properties:
                          credentials:
                            description: |-
                              credentials are the logins for private chart repositories. A chart uses the entry with the longest repo
                              that matches its repository. Without a match, it is downloaded anonymously.
                            items:
                              description: ChartCredentials is the login for a Helm
                                repository or an OCI registry.
                              properties:
                                provider:
                                  description: provider logs in with the worker's
                                    workload identity, as source.helm.provider does.
                                  enum:
                                  - aws
                                  - gcp
                                  - azure
                                  type: string
                                repo:
                                  description: |-
                                    repo is a URL such as oci://registry.example.com or https://charts.example.com/team. It matches the
                                    repositories that have the same scheme, host and port, and that are at or below its path.
                                  maxLength: 2048
                                  pattern: ^(https?|oci)://[^/@?#\s]+(/[^?#\s]*)?$
                                  type: string
                                secretRef:
                                  description: secretRef names a Secret with the same
                                    keys as that of source.helm.credentialsSecretRef.
                                  properties:
                                    name:
                                      description: name is the name of the Secret.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                  required:
                                  - name
                                  type: object
                              required:
                              - repo
                              type: object
                              x-kubernetes-validations:
                              - message: set exactly one of secretRef and provider
                                rule: has(self.provider) != has(self.secretRef)
                              - message: provider requires an oci:// repo in a registry
                                  of that cloud
                                rule: '!has(self.provider) || self.repo.matches(''^oci://[a-z0-9.-]+(/|$)'')
                                  && (self.provider == ''aws'' ? self.repo.matches(''^oci://[0-9]{12}[.]dkr[.-]ecr[^/]*[.](amazonaws[.](com([.]cn)?|eu)|(c2s|csp[.]hci)[.]ic[.]gov|sc2s[.]sgov[.]gov|cloud[.]adc-e[.]uk|on[.]aws|on[.]amazonwebservices[.]com[.]cn)(/|$)'')
                                  : self.provider == ''gcp'' ? self.repo.matches(''^oci://(([a-z]+[.])?gcr[.]io|[^/]+-docker[.]pkg[.]dev)(/|$)'')
                                  : self.repo.matches(''^oci://[^/]+[.]azurecr[.](io|cn|us)(/|$)''))'
                            maxItems: 16
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      manifests:
                        description: |-
                          manifests is a folder of additional manifests, for use when source.git.path is a Helm chart. They are
                          applied together with that chart.
                        maxLength: 1024
                        type: string
                      path:
                        description: |-
                          path is a folder with a kustomization, a Helm chart or plain YAML files. Use "." for the
                          repository root. With source.helm it is an optional folder of manifests.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      repo:
                        description: repo is owner/name (on github.com), a URL, or
                          the absolute path of a local repository.
                        maxLength: 2048
                        minLength: 1
                        type: string
                      revision:
                        description: revision is a commit, a branch or a tag. Defaults
                          to the repository's default branch.
                        maxLength: 253
                        pattern: ^([^\s-]\S*)?$
                        type: string
                    required:
                    - repo
                    type: object
                    x-kubernetes-validations:
                    - message: source.git.repo must be owner/name, a URL that begins
                        with https://, http:// or file:///, or an absolute path; for
                        SSH, use ssh://user@host/path or user@host:path
                      rule: self.repo.matches('^([A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+|(https?|ssh)://[^/].*|[A-Za-z0-9_.-]+@[A-Za-z0-9_.-]+:.+|file:///.*|/.*)$')
                    - message: 'source.git.repo must not contain a user name or password:
                        put them in a Secret and name it in source.git.credentialsSecretRef'
                      rule: '!self.repo.matches(''^(https?://[^/]*|ssh://[^/]*:[^/]*)@'')
                        || self.repo.matches(''^https?://[A-Za-z0-9._-]{1,50}@(bitbucket[.]org/|[^/@]+/(.*/)?_git/)'')'
                    - message: 'source.git.path must be relative to the repository
                        root: remove the leading slash'
                      rule: '!has(self.path) || !self.path.startsWith(''/'')'
                    - message: 'source.git.path must not leave the repository: remove
                        the .. segments'
                      rule: '!has(self.path) || !self.path.matches(''(^|/)[.][.](/|$)'')'
                    - message: source.git.manifests must be relative to the repository
                        root, without .. segments
                      rule: '!has(self.manifests) || !self.manifests.matches(''^/|(^|/)[.][.](/|$)'')'
                  helm:
                    description: helm is a chart in a Helm repository or an OCI registry.
                    properties:
                      chart:
                        description: chart is the chart name.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[A-Za-z0-9._-]+(/[A-Za-z0-9._-]+)*$
                        type: string
                      credentialsSecretRef:
                        description: |-
                          credentialsSecretRef names a Secret with username and password, token, or .dockerconfigjson,
                          and optionally ca.crt. Credentials are sent only to the repository and to the token service
                          that a registry names.
                        properties:
                          name:
                            description: name is the name of the Secret.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      digest:
                        description: |-
                          digest pins the SHA-256 of the chart archive and overrides the digest in the repository
                          index. For an OCI registry it may also be the manifest digest.
                        maxLength: 71
                        pattern: ^(sha256:[0-9a-f]{64})?$
                        type: string
                      provider:
                        description: |-
                          provider logs in to a registry of that cloud with the worker's workload identity, instead of a Secret. An
                          Addon with serviceAccountRef cannot use it.
                        enum:
                        - aws
                        - gcp
                        - azure
                        type: string
                      repo:
                        description: |-
                          repo is the URL of a Helm repository (https://, http://) or of the registry path that
                          contains the chart (oci://).
                        maxLength: 2048
                        minLength: 1
                        type: string
                      version:
                        description: |-
                          version is an exact version or a range such as ~1.10.0 or ">=1.2 <2". A range selects the
                          newest match, which status.resolved reports.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-0-9A-Za-z._+*^~<>=!|, ]+$
                        type: string
                      versionMetadata:
                        description: |-
                          versionMetadata replaces the build metadata of .Chart.Version, the part after "+". For a chart from an
                          OCIRepository, Flux puts 12 digits of the digest there. Charts copy the version into labels, so set this
                          field to preserve those labels when migrating from Flux.
                        maxLength: 63
                        pattern: ^([-0-9A-Za-z]+(\.[-0-9A-Za-z]+)*)?$
                        type: string
                    required:
                    - chart
                    - repo
                    - version
                    type: object
                    x-kubernetes-validations:
                    - message: source.helm.repo must be a URL that begins with https://,
                        http:// or oci://
                      rule: self.repo.matches('^(https?|oci)://[^/]')
                    - message: 'source.helm.repo must not contain a user name or password:
                        put them in a Secret and name it in source.helm.credentialsSecretRef'
                      rule: '!self.repo.matches(''^[a-z]+://[^/]*@'')'
                    - message: set only one of provider and credentialsSecretRef
                      rule: '!has(self.provider) || !has(self.credentialsSecretRef)'
                    - message: provider requires an oci:// repo in a registry of that
                        cloud
                      rule: '!has(self.provider) || self.repo.matches(''^oci://[a-z0-9.-]+(/|$)'')
                        && (self.provider == ''aws'' ? self.repo.matches(''^oci://[0-9]{12}[.]dkr[.-]ecr[^/]*[.](amazonaws[.](com([.]cn)?|eu)|(c2s|csp[.]hci)[.]ic[.]gov|sc2s[.]sgov[.]gov|cloud[.]adc-e[.]uk|on[.]aws|on[.]amazonwebservices[.]com[.]cn)(/|$)'')
                        : self.provider == ''gcp'' ? self.repo.matches(''^oci://(([a-z]+[.])?gcr[.]io|[^/]+-docker[.]pkg[.]dev)(/|$)'')
                        : self.repo.matches(''^oci://[^/]+[.]azurecr[.](io|cn|us)(/|$)''))'
                  oci:
                    description: oci is a folder in an OCI artifact, such as one from
                      flux push artifact. It is built as a git folder is.
                    properties:
                      credentialsSecretRef:
                        description: credentialsSecretRef names a Secret with the
                          same keys as that of source.helm.credentialsSecretRef.
                        properties:
                          name:
                            description: name is the name of the Secret.
                            maxLength: 253
                            minLength: 1
                            type: string
                        required:
                        - name
                        type: object
                      digest:
                        description: digest is the digest of the artifact's manifest.
                        maxLength: 71
                        pattern: ^(sha256:[0-9a-f]{64})?$
                        type: string
                      mediaType:
                        description: |-
                          mediaType selects the first layer of that media type. It is required if the artifact has several layers. The
                          layer must be a tar archive compressed with gzip.
                        maxLength: 255
                        type: string
                      path:
                        description: path is a folder with a kustomization, a Helm
                          chart or plain YAML files. Defaults to the artifact's root.
                        maxLength: 1024
                        type: string
                      provider:
                        description: provider logs in with the worker's workload identity,
                          as source.helm.provider does.
                        enum:
                        - aws
                        - gcp
                        - azure
                        type: string
                      repo:
                        description: |-
                          repo is the URL of the artifact's repository, without a tag or digest, such as
                          oci://registry.example.com/manifests/podinfo.
                        maxLength: 2048
                        pattern: ^oci://[^/@?#\s]+(/[a-z0-9][a-z0-9._-]*)+$
                        type: string
                      semver:
                        description: |-
                          semver is a range such as 6.x or ">=1.2 <2". It selects the newest tag that matches, which status.resolved
                          reports.
                        maxLength: 253
                        pattern: ^[-0-9A-Za-z._+*^~<>=!|, ]*$
                        type: string
                      tag:
                        description: tag is the artifact's tag. It is never read as
                          a range. Defaults to latest.
                        maxLength: 128
                        pattern: ^([A-Za-z0-9_][A-Za-z0-9._-]*)?$
                        type: string
                    required:
                    - repo
                    type: object
                    x-kubernetes-validations:
                    - message: source.oci.path must be relative to the artifact's
                        root, without .. segments
                      rule: '!has(self.path) || !self.path.matches(''^/|(^|/)[.][.](/|$)'')'
                    - message: set only one of provider and credentialsSecretRef
                      rule: '!has(self.provider) || !has(self.credentialsSecretRef)'
                    - message: provider requires an oci:// repo in a registry of that
                        cloud
                      rule: '!has(self.provider) || self.repo.matches(''^oci://[a-z0-9.-]+(/|$)'')
                        && (self.provider == ''aws'' ? self.repo.matches(''^oci://[0-9]{12}[.]dkr[.-]ecr[^/]*[.](amazonaws[.](com([.]cn)?|eu)|(c2s|csp[.]hci)[.]ic[.]gov|sc2s[.]sgov[.]gov|cloud[.]adc-e[.]uk|on[.]aws|on[.]amazonwebservices[.]com[.]cn)(/|$)'')
                        : self.provider == ''gcp'' ? self.repo.matches(''^oci://(([a-z]+[.])?gcr[.]io|[^/]+-docker[.]pkg[.]dev)(/|$)'')
                        : self.repo.matches(''^oci://[^/]+[.]azurecr[.](io|cn|us)(/|$)''))'
                type: object
                x-kubernetes-validations:
                - message: set source.helm, source.git or both, or set source.oci
                  rule: has(self.helm) || has(self.git) || has(self.oci)
                - message: source.oci cannot be combined with source.helm or source.git
                  rule: '!has(self.oci) || !has(self.helm) && !has(self.git)'
                - message: source.git.path is required without source.helm
                  rule: has(self.helm) || !has(self.git) || has(self.git.path)
                - message: with source.helm, name the folder of manifests in source.git.path
                  rule: '!has(self.helm) || !has(self.git) || !has(self.git.manifests)'
              substitute:
                description: |-
                  substitute replaces ${VAR} references in the git folder's objects, in valuesFiles that are read from git,
                  and in values, parameters, patches and images.
                properties:
                  from:
                    description: from reads variables from Secrets and ConfigMaps.
                      Later entries override earlier ones.
                    items:
                      description: VariablesSource is a Secret or ConfigMap whose
                        keys are variables.
                      properties:
                        configMapRef:
                          description: configMapRef names a ConfigMap.
                          properties:
                            name:
                              description: name is the name of the Secret or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                            namespace:
                              description: namespace is the namespace of the Secret
                                or ConfigMap. Defaults to the namespace that Fairlead
                                runs in.
                              maxLength: 63
                              pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                              type: string
                          required:
                          - name
                          type: object
                        optional:
                          description: optional ignores a missing Secret or ConfigMap.
                          type: boolean
                        secretRef:
                          description: secretRef names a Secret. Its values are masked
                            in plans, diffs, statuses, Events and logs.
                          properties:
                            name:
                              description: name is the name of the Secret or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                            namespace:
                              description: namespace is the namespace of the Secret
                                or ConfigMap. Defaults to the namespace that Fairlead
                                runs in.
                              maxLength: 63
                              pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                              type: string
                          required:
                          - name
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: set exactly one of secretRef and configMapRef in
                          each of substitute.from
                        rule: has(self.secretRef) != has(self.configMapRef)
                    maxItems: 16
                    type: array
                    x-kubernetes-list-type: atomic
                  strict:
                    description: |-
                      strict decides what happens to a variable that has no value and no default. With true, it is an error. With false,
                      it becomes empty. If strict is unset, it becomes empty once a person has approved the plan.
                    type: boolean
                  values:
                    additionalProperties:
                      type: string
                    description: values maps variable names to values. They override
                      the variables that substitute.from reads.
                    type: object
                type: object
              suspend:
                description: suspend pauses syncing and drift correction. Deletion
                  is still processed.
                type: boolean
              syncRequest:
                description: |-
                  syncRequest approves the plan that the status currently shows. Set it to a number greater than
                  status.appliedSyncRequest.
                format: int64
                minimum: 0
                type: integer
              test:
                description: test runs the chart's test hooks once an install or upgrade
                  is healthy. A failure fails the release.
                type: boolean
              title:
                description: title is a display name.
                maxLength: 1024
                type: string
              values:
                description: |-
                  values are chart values as YAML text. Use valuesFrom for secrets. Values require a chart: either
                  source.helm, or a folder that contains a Chart.yaml.
                maxLength: 524288
                type: string
              valuesFiles:
                description: |-
                  valuesFiles are values files in source.git or source.oci, relative to the top of the repository or artifact.
                  With the prefix "chart:", a file is read from the chart. Later files override earlier ones, and
                  valuesFrom and values override them all.
                items:
                  maxLength: 1024
                  minLength: 1
                  type: string
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
              valuesFrom:
                description: |-
                  valuesFrom reads chart values from Secrets and ConfigMaps. Later entries override earlier ones. The
                  values field overrides all entries except those with a targetPath.
                items:
                  description: ValuesSource is a key of a Secret or of a ConfigMap.
                  properties:
                    configMapRef:
                      description: configMapRef names a ConfigMap.
                      properties:
                        key:
                          default: values.yaml
                          description: key is the key that holds the values.
                          maxLength: 253
                          minLength: 1
                          type: string
                        name:
                          description: name is the name of the Secret or ConfigMap.
                          maxLength: 253
                          minLength: 1
                          type: string
                        namespace:
                          description: |-
                            namespace is the namespace of the Secret or ConfigMap. Defaults to the namespace that Fairlead runs in.
                            If namespace is set and the add-on's git folder defines the same object, that definition is read instead
                            of the object in the cluster.
                          maxLength: 63
                          pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                          type: string
                        optional:
                          description: optional ignores a missing Secret, ConfigMap
                            or key.
                          type: boolean
                      required:
                      - name
                      type: object
                    literal:
                      description: |-
                        literal sets the value at targetPath to the key's content byte for byte, as helm --set-literal does. Otherwise
                        the content is read as by helm --set. If that alters it, the plan waits for approval, unless literal is written as false.
                      type: boolean
                    secretRef:
                      description: secretRef names a Secret.
                      properties:
                        key:
                          default: values.yaml
                          description: key is the key that holds the values.
                          maxLength: 253
                          minLength: 1
                          type: string
                        name:
                          description: name is the name of the Secret or ConfigMap.
                          maxLength: 253
                          minLength: 1
                          type: string
                        namespace:
                          description: |-
                            namespace is the namespace of the Secret or ConfigMap. Defaults to the namespace that Fairlead runs in.
                            If namespace is set and the add-on's git folder defines the same object, that definition is read instead
                            of the object in the cluster.
                          maxLength: 63
                          pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$
                          type: string
                        optional:
                          description: optional ignores a missing Secret, ConfigMap
                            or key.
                          type: boolean
                      required:
                      - name
                      type: object
                    targetPath:
                      description: |-
                        targetPath is the path of a single chart value, such as auth.password, in the syntax of helm --set. That
                        value is set to the content of the Secret's or ConfigMap's key, and overrides spec.values.
                      maxLength: 253
                      type: string
                  type: object
                  x-kubernetes-validations:
                  - message: set exactly one of secretRef and configMapRef in each
                      of valuesFrom
                    rule: has(self.secretRef) != has(self.configMapRef)
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
              windows:
                description: windows allow changes only while one of them is open.
                  The windows of the add-on's GitSync apply as well.
                items:
                  description: Window is a recurring period in which changes are allowed.
                  properties:
                    cron:
                      description: cron gives the times at which the window opens,
                        in five fields, such as "0 22 * * MON-THU".
                      maxLength: 253
                      minLength: 1
                      type: string
                    duration:
                      description: duration is how long the window stays open, such
                        as 90m or 2h.
                      maxLength: 18
                      minLength: 2
                      pattern: ^([0-9]{1,5}h)?([0-9]{1,5}m)?([0-9]{1,5}s)?$
                      type: string
                    timeZone:
                      description: timeZone is the IANA time zone of cron, such as
                        Europe/Berlin. Defaults to UTC.
                      maxLength: 63
                      type: string
                  required:
                  - cron
                  - duration
                  type: object
                maxItems: 16
                type: array
                x-kubernetes-list-type: atomic
            required:
            - namespace
            - source
            type: object
          status:
            default:
              observedGeneration: 0
            description: |-
              status is the observed state. Only the add-on's workflow writes it.
              The default makes Flux and Helm wait for the first reconcile.
            properties:
              adopted:
                description: adopted is true after the first completed sync, whether
                  or not that sync took over existing objects.
                type: boolean
              appliedHash:
                description: appliedHash identifies the content of the last completed
                  sync.
                maxLength: 128
                type: string
              appliedSyncRequest:
                description: appliedSyncRequest is the last spec.syncRequest that
                  was processed.
                format: int64
                type: integer
              conditions:
                description: conditions holds Ready, which is True when the add-on
                  is Synced and Healthy, and has passed any tests.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              content:
                description: content has digests of the add-on's inputs from git,
                  for the clusters that follow this one.
                properties:
                  chart:
                    description: chart is the name and version of source.helm that
                      the last record describes.
                    maxLength: 512
                    type: string
                  dropped:
                    description: dropped counts the records that are no longer listed.
                      The first listed record has the next number.
                    format: int64
                    type: integer
                  format:
                    description: |-
                      format is the version of the records in status.rendered. If format is unset, the records may have digests of Secret
                      data that came from a secret input; the worker removes those digests, and sets format to 1. Format 2 means that the
                      last record also has a digest for each whole text and list.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  hiddenChanges:
                    description: hiddenChanges counts the renders that changed a field
                      which status.rendered omits because of a secret input.
                    format: int64
                    type: integer
                  observedGeneration:
                    description: observedGeneration is the metadata.generation that
                      the last record describes.
                    format: int64
                    type: integer
                  partial:
                    description: partial is true if the add-on had content before
                      the first record.
                    type: boolean
                  records:
                    description: records lists up to 50 versions, oldest first. It
                      is empty if the content has too many inputs to record.
                    items:
                      description: ContentRecord is one version of an add-on's content.
                      properties:
                        at:
                          description: at is when the add-on was given this content.
                          format: date-time
                          pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                          type: string
                        attempted:
                          description: attempted is true once a sync of this content
                            has started.
                          type: boolean
                        changedBy:
                          description: changedBy has the first digits of the commit
                            that made the change, if that is an earlier one than commit.
                          maxLength: 12
                          type: string
                        commit:
                          description: commit has the first digits of the GitSync's
                            commit that brought this content, in status.content.
                          maxLength: 12
                          type: string
                        digests:
                          description: |-
                            digests has 8 bytes for each input, in base64: 4 for its name and 4 for its value. The last record lists all
                            inputs. Each other record lists those in which it differs from the next.
                          maxLength: 32768
                          type: string
                        failed:
                          description: failed is true if the add-on was in the phase
                            Error or Blocked with this content.
                          type: boolean
                        hash:
                          description: hash is the hash, in status.releases, of the
                            releases that had this content.
                          maxLength: 128
                          type: string
                        healthySeconds:
                          description: |-
                            healthySeconds is the longest time for which such a release had been healthy when an upgrade replaced it. It is
                            cleared if such a release fails, or if a rollback undoes it.
                          format: int64
                          type: integer
                      required:
                      - at
                      type: object
                    maxItems: 50
                    type: array
                    x-kubernetes-list-type: atomic
                  rejected:
                    description: |-
                      rejected has up to 384 digests from dropped records whose content was never healthy, oldest first, in the format
                      of a record's digests.
                    maxLength: 4096
                    type: string
                  render:
                    description: render is the digest of the stored render that the
                      last record describes, in status.rendered.
                    maxLength: 64
                    type: string
                  sourceCommit:
                    description: sourceCommit is the commit of source.git that the
                      last record describes.
                    maxLength: 64
                    type: string
                type: object
              corrections:
                description: corrections counts the recent drift corrections of up
                  to 20 fields. From the third, status.warning names the field.
                items:
                  description: Correction counts how often the drift of one field
                    was corrected.
                  properties:
                    at:
                      description: at is the time of the last correction.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    count:
                      description: count is the number of corrections. It starts again
                        after 10 minutes without one.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    group:
                      description: group is the API group; empty for the core group.
                      maxLength: 253
                      type: string
                    kind:
                      description: kind is the kind of the object.
                      maxLength: 63
                      type: string
                    manager:
                      description: manager is the field manager that last changed
                        the field, if it is known.
                      maxLength: 128
                      type: string
                    name:
                      description: name is the name of the object.
                      maxLength: 253
                      type: string
                    namespace:
                      description: namespace is the namespace of the object. It is
                        empty for a cluster-scoped object.
                      maxLength: 63
                      type: string
                    pointer:
                      description: pointer is the JSON pointer of the field. It is
                        empty if the object was deleted or lost its ownership labels.
                      maxLength: 1024
                      type: string
                    version:
                      description: version is the API version.
                      maxLength: 63
                      type: string
                  required:
                  - at
                  - count
                  - kind
                  - name
                  - version
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              definitionHash:
                description: |-
                  definitionHash identifies the spec and the files in git at the last sync of the source. It does not cover
                  referenced Secrets and ConfigMaps, so that rotating one does not end a rollback.
                maxLength: 128
                type: string
              ejectRefusal:
                description: |-
                  ejectRefusal explains why Helm's release record could not be written. It is set only while the Addon has the
                  annotation rendimiento.ai/eject.
                maxLength: 1024
                type: string
              health:
                description: health is the aggregate health of the applied objects.
                properties:
                  advisory:
                    description: |-
                      advisory is true if the status does not hold the add-on's dependents, because it rests only on routes and inferred
                      failures of objects that no sync has changed in the last 30 seconds.
                    type: boolean
                  cause:
                    description: cause is why the pods that message is about do not
                      run, if that is known.
                    properties:
                      container:
                        description: container is the name of the container that does
                          not run. It is empty if the cause concerns the whole pod.
                        maxLength: 64
                        type: string
                      message:
                        description: message says what the container or the pod does,
                          such as "exited with code 137 (OOMKilled)".
                        maxLength: 512
                        type: string
                      reason:
                        description: reason is one word. It is that of Kubernetes,
                          such as ImagePullBackOff, OOMKilled or Unschedulable, or
                          ProbeFailed.
                        maxLength: 64
                        type: string
                    type: object
                  inferred:
                    description: |-
                      inferred is Pending if the status is Unknown only because custom resources still report progress long after a sync
                      has changed them, which holds nothing. It is Failure if a custom resource outside the Gateway API has an inferred
                      failure, which holds the upgrades of dependents.
                    enum:
                    - Pending
                    - Failure
                    type: string
                  message:
                    description: message names the objects that are not healthy. If
                      all are, it names the kinds whose health is only assumed.
                    maxLength: 1024
                    type: string
                  pods:
                    description: |-
                      pods is Starting if a release that has been healthy only waits for pods to start, which restarts no soak. It is
                      Failing if pods make a workload Degraded.
                    enum:
                    - Starting
                    - Failing
                    type: string
                  status:
                    description: status is the health of the least healthy object.
                    enum:
                    - Healthy
                    - Progressing
                    - Degraded
                    - Missing
                    - Unknown
                    type: string
                required:
                - status
                type: object
              history:
                description: history lists the last 10 syncs and the last 10 drift
                  corrections, oldest first.
                items:
                  description: HistoryEntry records one sync.
                  properties:
                    at:
                      description: at is the completion time.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    author:
                      description: author is the author of the commit, as git records
                        it.
                      maxLength: 64
                      type: string
                    cause:
                      description: cause is what that commit changed.
                      enum:
                      - Definition
                      - Source
                      type: string
                    commit:
                      description: commit is the git commit that caused the sync,
                        if any.
                      maxLength: 64
                      type: string
                    message:
                      description: message summarizes the changes or the error.
                      maxLength: 1024
                      type: string
                    messageCause:
                      description: messageCause is the part of message that says why
                        pods did not run.
                      maxLength: 128
                      type: string
                    outcome:
                      description: outcome is the result of the sync.
                      enum:
                      - Succeeded
                      - Failed
                      - Stopped
                      type: string
                    planHash:
                      description: planHash identifies the applied plan.
                      maxLength: 80
                      type: string
                    purpose:
                      description: |-
                        purpose is Heal (a drift correction), Rollback or Uninstall. It is empty for a sync that applied the
                        source.
                      enum:
                      - Heal
                      - Rollback
                      - Uninstall
                      type: string
                    revision:
                      description: revision is the source revision that was applied.
                      maxLength: 512
                      type: string
                    runID:
                      description: runID is the run of the Addon's own workflow. It
                        is empty for an operation.
                      maxLength: 64
                      type: string
                    subject:
                      description: subject is the first line of the commit message.
                      maxLength: 128
                      type: string
                    verified:
                      description: verified is true if the approver authenticated
                        with an API token.
                      type: boolean
                    who:
                      description: who is the approver. Empty for an automatic sync.
                      maxLength: 253
                      type: string
                    workflow:
                      description: |-
                        workflow is the ID of the Temporal workflow that did the work. That is an operation, or the Addon's own
                        workflow for a drift correction or a sync that had nothing to write.
                      maxLength: 400
                      type: string
                  required:
                  - at
                  - outcome
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              hold:
                description: hold is set while the plan or an uninstall waits for
                  a followed cluster, a window or the end of a freeze.
                properties:
                  askedIn:
                    description: askedIn names a followed cluster in which the change
                      waits for an approval too. An approval here skips its soak.
                    maxLength: 63
                    type: string
                  cause:
                    description: cause is set if a hold with the reason Follow needs
                      attention.
                    enum:
                    - Untested
                    - Behind
                    - Stalled
                    - Rejected
                    type: string
                  message:
                    description: message gives the details.
                    maxLength: 1024
                    type: string
                  reason:
                    description: reason is what the plan waits for.
                    enum:
                    - Follow
                    - PlannedUninstall
                    - Window
                    - Freeze
                    - Hook
                    type: string
                  since:
                    description: since is when the plan began to wait for this reason.
                    format: date-time
                    pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  soakingIn:
                    description: soakingIn names the cluster in which the change is
                      soaking. That may be a cluster that a followed one follows.
                    maxLength: 63
                    type: string
                  soakingUntil:
                    description: soakingUntil is when that soak ends, if that is known.
                      The hold lasts longer if other soaks follow.
                    format: date-time
                    pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  until:
                    description: until is when the hold is expected to end, if that
                      is known.
                    format: date-time
                    pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                required:
                - reason
                type: object
              hookRuns:
                description: hookRuns lists up to 20 of the most recently finished
                  hooks, oldest first.
                items:
                  description: HookRun records a finished hook.
                  properties:
                    event:
                      description: event is the event that triggered the hook, such
                        as pre-install.
                      maxLength: 63
                      type: string
                    finished:
                      description: finished is the completion time.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    kind:
                      description: kind is the kind of the hook's object, such as
                        Job.
                      maxLength: 63
                      type: string
                    message:
                      description: message is the failure reason or the end of the
                        hook's output.
                      maxLength: 1024
                      type: string
                    name:
                      description: name is the name of the hook's object.
                      maxLength: 253
                      type: string
                    status:
                      description: status is the result of the hook.
                      enum:
                      - succeeded
                      - failed
                      type: string
                  required:
                  - event
                  - kind
                  - name
                  - status
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              hooks:
                description: hooks lists the hooks defined by the source.
                items:
                  description: HookRef is a hook defined by the source.
                  properties:
                    events:
                      description: events are the events that trigger the hook, such
                        as pre-install.
                      items:
                        maxLength: 63
                        type: string
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    kind:
                      description: kind is the kind of the hook's object, such as
                        Job.
                      maxLength: 63
                      type: string
                    name:
                      description: name is the name of the hook's object.
                      maxLength: 253
                      type: string
                  required:
                  - kind
                  - name
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              interrupted:
                description: |-
                  interrupted is true if nothing has failed, and the add-on only waits until nextTry to resume an operation that
                  was canceled or terminated in Temporal. It is absent without nextTry.
                type: boolean
              lastSynced:
                description: lastSynced is the time of the last completed sync.
                format: date-time
                pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                type: string
              message:
                description: message explains the phase and any action required.
                maxLength: 4096
                type: string
              messageCause:
                description: |-
                  messageCause is the part of message, or of rollback.reason, that says why pods do not run. A view that shortens
                  those texts removes it last.
                maxLength: 512
                type: string
              missing:
                description: |-
                  missing lists kinds and Namespaces whose absence is the only cause of the failure, such as
                  Certificate.v1.cert-manager.io or namespace/shop. The add-on is retried when one of them appears.
                items:
                  maxLength: 128
                  type: string
                maxItems: 8
                type: array
                x-kubernetes-list-type: atomic
              missingSets:
                description: |-
                  missingSets names the entries of status.sets whose Secrets are missing or damaged. If the plan is missing,
                  status.plan and status.preview list no items. If the inventory is missing, status.objects is empty.
                items:
                  maxLength: 16
                  type: string
                maxItems: 3
                type: array
                x-kubernetes-list-type: atomic
              nextTry:
                description: nextTry is the time of the next retry after a failure.
                format: date-time
                pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                type: string
              objects:
                description: objects lists up to 500 of the applied objects.
                items:
                  description: ObjectRef identifies a Kubernetes object.
                  properties:
                    group:
                      description: group is the API group; empty for the core group.
                      maxLength: 253
                      type: string
                    kind:
                      description: kind is the kind of the object.
                      maxLength: 63
                      type: string
                    name:
                      description: name is the name of the object.
                      maxLength: 253
                      type: string
                    namespace:
                      description: namespace is the namespace of the object. It is
                        empty for a cluster-scoped object.
                      maxLength: 63
                      type: string
                    version:
                      description: version is the API version.
                      maxLength: 63
                      type: string
                  required:
                  - kind
                  - name
                  - version
                  type: object
                maxItems: 500
                type: array
                x-kubernetes-list-type: atomic
              objectsTotal:
                description: objectsTotal is the number of applied objects.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                type: integer
              observedInputs:
                description: |-
                  observedInputs is a hash of the generation, deletion state, rendimiento.ai annotations and
                  dependency readiness that this status reflects.
                maxLength: 64
                type: string
              observedResourceVersion:
                description: |-
                  observedResourceVersion is the metadata.resourceVersion at which observedInputs was read. This status answers every
                  request up to that version.
                maxLength: 64
                type: string
              operation:
                description: operation is the ID of the Temporal workflow of the current
                  or last sync, rollback or uninstall.
                maxLength: 400
                type: string
              phase:
                description: phase summarizes the state of the add-on.
                enum:
                - Pending
                - Synced
                - OutOfSync
                - Blocked
                - Error
                - Suspended
                - Syncing
                - Uninstalling
                type: string
              plan:
                description: plan summarizes the changes that the next sync would
                  make.
                properties:
                  approval:
                    description: |-
                      approval says which requests can approve the plan. With Hash, a request must name the plan's hash, because the plan
                      could lose data. With Any, spec.syncRequest or another request without a hash is enough.
                    enum:
                    - Any
                    - Hash
                    type: string
                  attribution:
                    description: attribution names the commit that the plan applies.
                    properties:
                      cause:
                        description: |-
                          cause is what that commit changed. It is empty if the plan brings nothing new from git, as in a rollback or after a
                          change of a ConfigMap. The commit is then that of the restored or the running release.
                        enum:
                        - Definition
                        - Source
                        type: string
                      commit:
                        description: commit last changed the definition or the files
                          that the plan applies. It is empty if that is not known.
                        maxLength: 64
                        type: string
                    type: object
                  contentHash:
                    description: contentHash identifies the content that the plan
                      applies, whatever the state of the cluster.
                    maxLength: 128
                    type: string
                  create:
                    description: create is the number of objects to create.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  hash:
                    description: |-
                      hash identifies the plan. To approve the plan, copy the hash to spec.approve. The hash is empty while
                      the add-on is Synced.
                    maxLength: 80
                    type: string
                  items:
                    description: items lists up to 100 of the objects that would change.
                    items:
                      description: PlanItem is an object that a sync would change.
                      properties:
                        action:
                          description: action is what the sync would do to the object.
                          enum:
                          - create
                          - update
                          - replace
                          - prune
                          type: string
                        group:
                          description: group is the API group; empty for the core
                            group.
                          maxLength: 253
                          type: string
                        kind:
                          description: kind is the kind of the object.
                          maxLength: 63
                          type: string
                        name:
                          description: name is the name of the object.
                          maxLength: 253
                          type: string
                        namespace:
                          description: namespace is the namespace of the object. It
                            is empty for a cluster-scoped object.
                          maxLength: 63
                          type: string
                        unverified:
                          description: |-
                            unverified explains why no dry run was possible. The dry run is repeated before the object
                            is written.
                          maxLength: 512
                          type: string
                        version:
                          description: version is the API version.
                          maxLength: 63
                          type: string
                        warning:
                          description: warning describes a side effect of the change,
                            such as a regenerated password.
                          maxLength: 512
                          type: string
                      required:
                      - action
                      - kind
                      - name
                      - version
                      type: object
                    maxItems: 100
                    type: array
                    x-kubernetes-list-type: atomic
                  prune:
                    description: prune is the number of objects to delete.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  replace:
                    description: replace is the number of objects to delete and recreate.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  risk:
                    description: risk explains why the plan needs approval even without
                      manualSync.
                    maxLength: 1024
                    type: string
                  unchanged:
                    description: unchanged is the number of objects that already match.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  unverified:
                    description: unverified is the number of changes that could not
                      be checked with a dry run.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  update:
                    description: update is the number of objects to update.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                type: object
              preview:
                description: preview is the plan with masked, truncated diffs.
                properties:
                  create:
                    description: create is the number of objects to create.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  items:
                    description: items lists up to 100 of the objects that would change.
                    items:
                      description: PreviewItem is an object that a sync would change,
                        with its diff.
                      properties:
                        action:
                          description: action is what the sync would do to the object.
                            A replacement is listed as an update.
                          enum:
                          - create
                          - update
                          - replace
                          - prune
                          type: string
                        diff:
                          description: diff is a unified diff with secrets masked.
                            It may be truncated.
                          maxLength: 4096
                          type: string
                        group:
                          description: group is the API group; empty for the core
                            group.
                          maxLength: 253
                          type: string
                        kind:
                          description: kind is the kind of the object.
                          maxLength: 63
                          type: string
                        name:
                          description: name is the name of the object.
                          maxLength: 253
                          type: string
                        namespace:
                          description: namespace is the namespace of the object. It
                            is empty for a cluster-scoped object.
                          maxLength: 63
                          type: string
                        version:
                          description: version is the API version.
                          maxLength: 63
                          type: string
                      required:
                      - action
                      - kind
                      - name
                      - version
                      type: object
                    maxItems: 100
                    type: array
                    x-kubernetes-list-type: atomic
                  prune:
                    description: prune is the number of objects to delete.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  unchanged:
                    description: unchanged is the number of objects that already match.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  update:
                    description: update is the number of objects to update or replace.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                type: object
              recreated:
                description: |-
                  recreated lists up to 20 objects that were deleted outside Fairlead and now have a new UID: those that hold
                  data first, then the newest. The annotation rendimiento.ai/acknowledged removes entries.
                items:
                  description: RecreatedObject is an applied object that something
                    other than Fairlead deleted, and that now has a new UID.
                  properties:
                    at:
                      description: at is when the new UID was recorded.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    holdsData:
                      description: |-
                        holdsData is true for a PersistentVolumeClaim, PersistentVolume, Secret, Namespace or
                        CustomResourceDefinition. The source cannot restore what such an object held.
                      type: boolean
                    object:
                      description: object is the kind, namespace and name, such as
                        "Secret shop/login".
                      maxLength: 512
                      type: string
                  required:
                  - at
                  - object
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              releaseHealth:
                description: releaseHealth says whether the applied release has become
                  healthy in time.
                properties:
                  deadline:
                    description: deadline is when a Pending release counts as Unhealthy.
                      It moves while a rollout advances.
                    format: date-time
                    pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  message:
                    description: message says why the release is Unhealthy.
                    maxLength: 512
                    type: string
                  result:
                    description: |-
                      result is Pending until the release is healthy, or the deadline has passed. An Unhealthy release can still
                      become Healthy. A Healthy one remains so, whereas status.health follows the objects.
                    enum:
                    - Pending
                    - Healthy
                    - Unhealthy
                    type: string
                required:
                - result
                type: object
              releaseRevision:
                description: releaseRevision is the Helm revision (.Release.Revision)
                  of the last completed sync.
                format: int32
                maximum: 2147483647
                minimum: -2147483648
                type: integer
              releases:
                description: |-
                  releases lists up to 10 recent revisions that a rollback can restore, oldest first. The last healthy
                  revision is always included.
                items:
                  description: ReleaseRecord is one revision in the release history.
                  properties:
                    at:
                      description: at is the completion time.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    commit:
                      description: |-
                        commit last changed the definition or the source that this revision runs, as its plan recorded. A rollback has
                        the commit of the revision that it restores.
                      maxLength: 64
                      type: string
                    description:
                      description: description is what created the revision, such
                        as "upgrade" or "rollback to 2".
                      maxLength: 63
                      type: string
                    hash:
                      description: hash identifies the content of the revision.
                      maxLength: 128
                      type: string
                    health:
                      description: |-
                        health is the result of the wait for the revision's health. It is empty if the sync failed before that wait,
                        or a newer revision ended it while this one was not Degraded.
                      enum:
                      - Pending
                      - Healthy
                      - Unhealthy
                      type: string
                    healthMessage:
                      description: healthMessage says why health is Unhealthy.
                      maxLength: 512
                      type: string
                    healthy:
                      description: healthy is true if the revision's objects became
                        healthy, and it passed any tests.
                      type: boolean
                    healthySince:
                      description: |-
                        healthySince is the time since which every check has found the revision's objects healthy. Only the running
                        revision has it.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    number:
                      description: number identifies the revision. As in Helm, failed
                        upgrades and rollbacks get a number too.
                      format: int32
                      maximum: 2147483647
                      minimum: -2147483648
                      type: integer
                    outcome:
                      description: outcome is the result of the sync's steps. A revision
                        can have Succeeded, and never have become healthy.
                      enum:
                      - Succeeded
                      - Failed
                      - Stopped
                      type: string
                    provenance:
                      description: provenance says where the release came from.
                      properties:
                        firstCommit:
                          description: |-
                            firstCommit and lastCommit bound the commits of the GitSync's branch at which the release matched its
                            definition. lastCommit is set once the definition has changed.
                          maxLength: 64
                          type: string
                        healthySeconds:
                          description: |-
                            healthySeconds is how long the release had been healthy when an upgrade replaced it. It is cleared if a
                            rollback undoes the release.
                          format: int64
                          type: integer
                        lastCommit:
                          description: lastCommit is described under firstCommit.
                          maxLength: 64
                          type: string
                        sourceCommit:
                          description: sourceCommit is the commit of source.git that
                            the release was last found to match.
                          maxLength: 64
                          type: string
                      type: object
                    render:
                      description: |-
                        render is the digest of the revision's rendered manifests, which are stored so that a rollback can restore
                        them.
                      maxLength: 64
                      type: string
                    revision:
                      description: |-
                        revision is the version of the source that was synced: a chart's name and version, such as longhorn-1.10.2,
                        or a commit.
                      maxLength: 512
                      type: string
                    tests:
                      description: tests is the result of the chart's tests. It is
                        empty if they were not requested.
                      enum:
                      - Pending
                      - Passed
                      - Failed
                      type: string
                  required:
                  - number
                  - outcome
                  type: object
                maxItems: 10
                type: array
                x-kubernetes-list-type: atomic
              rendered:
                description: |-
                  rendered has digests of the fields that the add-on rendered, for the clusters that follow this one. It has none
                  of a value that comes from a Secret or from decryption.
                properties:
                  chart:
                    description: chart is the name and version of source.helm that
                      the last record describes.
                    maxLength: 512
                    type: string
                  dropped:
                    description: dropped counts the records that are no longer listed.
                      The first listed record has the next number.
                    format: int64
                    type: integer
                  format:
                    description: |-
                      format is the version of the records in status.rendered. If format is unset, the records may have digests of Secret
                      data that came from a secret input; the worker removes those digests, and sets format to 1. Format 2 means that the
                      last record also has a digest for each whole text and list.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  hiddenChanges:
                    description: hiddenChanges counts the renders that changed a field
                      which status.rendered omits because of a secret input.
                    format: int64
                    type: integer
                  observedGeneration:
                    description: observedGeneration is the metadata.generation that
                      the last record describes.
                    format: int64
                    type: integer
                  partial:
                    description: partial is true if the add-on had content before
                      the first record.
                    type: boolean
                  records:
                    description: records lists up to 50 versions, oldest first. It
                      is empty if the content has too many inputs to record.
                    items:
                      description: ContentRecord is one version of an add-on's content.
                      properties:
                        at:
                          description: at is when the add-on was given this content.
                          format: date-time
                          pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                          type: string
                        attempted:
                          description: attempted is true once a sync of this content
                            has started.
                          type: boolean
                        changedBy:
                          description: changedBy has the first digits of the commit
                            that made the change, if that is an earlier one than commit.
                          maxLength: 12
                          type: string
                        commit:
                          description: commit has the first digits of the GitSync's
                            commit that brought this content, in status.content.
                          maxLength: 12
                          type: string
                        digests:
                          description: |-
                            digests has 8 bytes for each input, in base64: 4 for its name and 4 for its value. The last record lists all
                            inputs. Each other record lists those in which it differs from the next.
                          maxLength: 32768
                          type: string
                        failed:
                          description: failed is true if the add-on was in the phase
                            Error or Blocked with this content.
                          type: boolean
                        hash:
                          description: hash is the hash, in status.releases, of the
                            releases that had this content.
                          maxLength: 128
                          type: string
                        healthySeconds:
                          description: |-
                            healthySeconds is the longest time for which such a release had been healthy when an upgrade replaced it. It is
                            cleared if such a release fails, or if a rollback undoes it.
                          format: int64
                          type: integer
                      required:
                      - at
                      type: object
                    maxItems: 50
                    type: array
                    x-kubernetes-list-type: atomic
                  rejected:
                    description: |-
                      rejected has up to 384 digests from dropped records whose content was never healthy, oldest first, in the format
                      of a record's digests.
                    maxLength: 4096
                    type: string
                  render:
                    description: render is the digest of the stored render that the
                      last record describes, in status.rendered.
                    maxLength: 64
                    type: string
                  sourceCommit:
                    description: sourceCommit is the commit of source.git that the
                      last record describes.
                    maxLength: 64
                    type: string
                type: object
              resolved:
                description: resolved is the exact source version found by the last
                  reconcile.
                properties:
                  commit:
                    description: commit is the commit of source.git that was read
                      by the last reconcile that found the add-on Synced.
                    maxLength: 64
                    type: string
                  digest:
                    description: digest is the digest of the chart archive, or the
                      commit for a git source.
                    maxLength: 253
                    type: string
                  version:
                    description: version is the chart version, or the commit for a
                      git source.
                    maxLength: 253
                    type: string
                type: object
              revision:
                description: |-
                  revision is the source revision: a chart's name and version, such as longhorn-1.10.2, or a commit. While a
                  plan is pending, it is the revision that the plan would apply.
                maxLength: 512
                type: string
              rollback:
                description: |-
                  rollback is set when a rollback starts. It is cleared when the definition changes or the add-on is synced
                  again.
                properties:
                  automatic:
                    description: automatic is true if spec.remediation started the
                      rollback.
                    type: boolean
                  reason:
                    description: reason is the failure that caused an automatic rollback,
                      or that ended a requested one.
                    maxLength: 1024
                    type: string
                  revision:
                    description: revision is the number of the restored revision in
                      status.releases.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  sourceHash:
                    description: |-
                      sourceHash identifies the source content that the rollback undid. That content is applied again only on
                      approval.
                    maxLength: 128
                    type: string
                  unrestored:
                    description: |-
                      unrestored names the objects that the cluster would not take back, such as a volume claim that has grown.
                      status.warning gives the causes.
                    maxLength: 1024
                    type: string
                required:
                - revision
                type: object
              sequence:
                description: sequence orders status writes. A write with a lower value
                  is rejected.
                format: int64
                maximum: 9007199254740991
                type: integer
              sets:
                description: |-
                  sets holds the digests of the data that is stored in Secrets: the plan, the rendered manifests and the
                  inventory of objects.
                properties:
                  inventory:
                    description: |-
                      inventory is the digest of the list of the add-on's objects. Objects are listed before they are created, so
                      some of them may not exist.
                    maxLength: 64
                    type: string
                  plan:
                    description: plan is the digest of the pending plan.
                    maxLength: 64
                    type: string
                  render:
                    description: render is the digest of the rendered manifests that
                      were last applied.
                    maxLength: 64
                    type: string
                type: object
              soaks:
                description: soaks says what the latest releases ran and how they
                  fared, oldest first, for the clusters that follow this one.
                items:
                  description: |-
                    SoakRecord says what a release ran, and how it fared. A cluster that follows this one judges its changes by these
                    records. A new record starts with each sync of new content, each rollback, and each change of the add-on's inputs.
                  properties:
                    chart:
                      description: chart is the name and version of source.helm.
                      maxLength: 512
                      type: string
                    content:
                      description: content is the number of the release's record in
                        status.content. It is unset until that is known.
                      format: int64
                      type: integer
                    failedAt:
                      description: failedAt is when the release first was Degraded,
                        was rolled back, or failed a hook or a test.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    firstCommit:
                      description: firstCommit is the first commit that the GitSync
                        read at the tip of its branch, and that gave the release's
                        inputs.
                      maxLength: 64
                      type: string
                    hash:
                      description: hash is the hash of the release in status.releases.
                      maxLength: 128
                      type: string
                    healthyFrom:
                      description: healthyFrom is the start of the longest healthy
                        period that has ended.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    healthySince:
                      description: healthySince is the time since which the running
                        release has been healthy and tested.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    healthyTo:
                      description: healthyTo is the end of that period.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    hiddenChanges:
                      description: hiddenChanges is status.rendered.hiddenChanges
                        for the release.
                      format: int64
                      type: integer
                    keys:
                      description: keys has the keys that the add-on read from ConfigMaps,
                        with one entry for each supplier.
                      items:
                        description: SuppliedKeys are the keys that an add-on read
                          from the ConfigMaps of one supplier.
                        properties:
                          commit:
                            description: commit gave the supplier the release that
                              it was running.
                            maxLength: 64
                            type: string
                          digests:
                            description: digests has one digest for each key, in the
                              format of status.content.
                            maxLength: 12288
                            type: string
                          missing:
                            description: missing has a digest for each variable that
                              was looked up, but is no key of these ConfigMaps.
                            maxLength: 12288
                            type: string
                          supplier:
                            description: supplier is the add-on that deploys the ConfigMaps.
                              It is empty if none does.
                            maxLength: 253
                            type: string
                          unused:
                            description: |-
                              unused has the digests of the keys in substitute.from that no variable named. They show whether a key that a later
                              release reads has changed.
                            maxLength: 12288
                            type: string
                        type: object
                      maxItems: 16
                      type: array
                      x-kubernetes-list-type: atomic
                    lastCommit:
                      description: lastCommit is the last such commit that is recorded.
                      maxLength: 64
                      type: string
                    rendered:
                      description: rendered is the number of its record in status.rendered.
                      format: int64
                      type: integer
                    retains:
                      description: retains is true if the release ran without spec.prune.
                      type: boolean
                    rollback:
                      description: rollback is true if a rollback brought the release.
                        The record then has the commits of the restored one.
                      type: boolean
                    sourceCommit:
                      description: sourceCommit is the commit of source.git, unless
                        the GitSync has chosen it.
                      maxLength: 64
                      type: string
                    startedAt:
                      description: startedAt is when the record began. That is also
                        when the release replaced the previous one.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    upgrade:
                      description: upgrade is true if an upgrade brought the release,
                        so that its upgrade hooks have run.
                      type: boolean
                  required:
                  - startedAt
                  type: object
                maxItems: 30
                type: array
                x-kubernetes-list-type: atomic
              summary:
                description: summary shows the running revision, the pending one,
                  and what that waits for.
                properties:
                  commit:
                    description: |-
                      commit is the last commit that changed the objects in the cluster, including their definition. It is that of an
                      unfinished or failed sync once the sync has applied its objects. It is empty if the commit is not known.
                    maxLength: 64
                    type: string
                  pending:
                    description: |-
                      pending is the source revision that the pending plan would apply. It equals running if the plan only changes
                      values or corrects drift.
                    maxLength: 512
                    type: string
                  pendingVersion:
                    description: 'pendingVersion is what to show for pending: the
                      commit whose change waits if the source is in git, or else pending.'
                    maxLength: 512
                    type: string
                  running:
                    description: running is the source revision whose objects were
                      last applied. It is empty before the first install.
                    maxLength: 512
                    type: string
                  until:
                    description: until is when the wait ends, if that is known.
                    format: date-time
                    pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  version:
                    description: |-
                      version is commit, or for a chart from a repository its version and the commit, such as longhorn-1.10.2@6e83cc6.
                      It is empty if commit is.
                    maxLength: 512
                    type: string
                  waitingFor:
                    description: waitingFor is Approval, Dependencies, Health, Hook,
                      Resume, Retry, or the reason of status.hold.
                    maxLength: 16
                    type: string
                type: object
              sync:
                description: sync is the progress of an unfinished sync or uninstall.
                properties:
                  applied:
                    description: applied is true once the objects have been applied
                      or deleted.
                    type: boolean
                  attempt:
                    description: attempt is the number of hook failures in this sync.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  attribution:
                    description: attribution names the commit of the sync's plan.
                    properties:
                      cause:
                        description: |-
                          cause is what that commit changed. It is empty if the plan brings nothing new from git, as in a rollback or after a
                          change of a ConfigMap. The commit is then that of the restored or the running release.
                        enum:
                        - Definition
                        - Source
                        type: string
                      commit:
                        description: commit last changed the definition or the files
                          that the plan applies. It is empty if that is not known.
                        maxLength: 64
                        type: string
                    type: object
                  changes:
                    description: changes summarizes the whole plan, including the
                      part that is already applied.
                    maxLength: 1024
                    type: string
                  commit:
                    description: commit is the commit of source.git that was read
                      for that render.
                    maxLength: 64
                    type: string
                  defersPostSync:
                    description: defersPostSync is true if the sync has PostSync hooks,
                      and runs them last, once the release is healthy.
                    type: boolean
                  definedBy:
                    description: definedBy has the ID, author and subject of the commit
                      that had last changed the Addon when the sync began.
                    maxLength: 512
                    type: string
                  failure:
                    description: failure is the shortened error of the last attempt,
                      until the next one begins.
                    maxLength: 512
                    type: string
                  generation:
                    description: generation is the metadata.generation that the sync
                      applies.
                    format: int64
                    type: integer
                  hash:
                    description: hash identifies the content being synced.
                    maxLength: 128
                    type: string
                  healthTimeoutSeconds:
                    description: healthTimeoutSeconds is the remediation.timeout from
                      which healthyBy was computed.
                    format: int64
                    type: integer
                  healthyBy:
                    description: |-
                      healthyBy is the deadline for an applied upgrade to become healthy. After it, the upgrade is rolled back. Without
                      automatic rollback, it is set while PostSync hooks wait for health, and the sync fails after it.
                    format: date-time
                    pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                    type: string
                  id:
                    description: id identifies the sync and its hook runs.
                    maxLength: 64
                    type: string
                  lifecycle:
                    description: 'lifecycle selects the hooks to run: install, upgrade,
                      rollback or delete. Any other value runs no hooks.'
                    maxLength: 16
                    type: string
                  next:
                    description: next is the source revision of a newer change that
                      waits behind this sync.
                    maxLength: 512
                    type: string
                  nextGeneration:
                    description: nextGeneration is the metadata.generation for which
                      that change was rendered. It is zero until then.
                    format: int64
                    type: integer
                  nextHash:
                    description: nextHash identifies the content of that change. It
                      is empty if the change cannot be planned.
                    maxLength: 128
                    type: string
                  plan:
                    description: plan is the digest of the plan that the sync applies,
                      even if status.plan shows a newer one.
                    maxLength: 64
                    type: string
                  planHash:
                    description: planHash identifies the plan that was approved.
                    maxLength: 80
                    type: string
                  post:
                    description: post is the number of post hooks, such as post-install,
                      that have succeeded.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  pre:
                    description: pre is the number of pre hooks, such as pre-install,
                      that have succeeded.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  render:
                    description: render is the digest of the rendered manifests that
                      the sync applies.
                    maxLength: 64
                    type: string
                  retained:
                    description: retained names the objects that an uninstall did
                      not delete.
                    maxLength: 1024
                    type: string
                  revision:
                    description: revision is the source revision of that render.
                    maxLength: 512
                    type: string
                  rollbackTo:
                    description: rollbackTo is the number of the revision in status.releases
                      that a rollback restores.
                    format: int32
                    maximum: 2147483647
                    minimum: -2147483648
                    type: integer
                  stopCause:
                    description: stopCause is WriteBlocked or Reverted if the sync
                      was stopped for that reason, until the next attempt begins.
                    maxLength: 32
                    type: string
                  tidied:
                    description: |-
                      tidied is the last hook event, such as pre-install, for which the hooks' objects were cleaned up according
                      to their delete policies.
                    maxLength: 63
                    type: string
                  unchecked:
                    description: unchecked is true if the sync has replaced an upgrade
                      that had written, and had not passed its health check.
                    type: boolean
                  verified:
                    description: verified is true if the approver authenticated with
                      an API token.
                    type: boolean
                  who:
                    description: who is the approver. Empty for an automatic sync.
                    maxLength: 253
                    type: string
                  writing:
                    description: writing is true once the pre hooks have finished,
                      and objects may have been written.
                    type: boolean
                required:
                - id
                type: object
              syncWarning:
                description: syncWarning is warning without the fields that another
                  writer keeps changing. It is set only while there are such fields.
                maxLength: 1024
                type: string
              tests:
                description: tests is the state of the applied release's tests, if
                  spec.test is set.
                properties:
                  message:
                    description: message describes the failure.
                    maxLength: 1024
                    type: string
                  result:
                    description: result is Pending until the release is healthy and
                      its tests have run.
                    enum:
                    - Pending
                    - Passed
                    - Failed
                    type: string
                  rollsBack:
                    description: rollsBack is true if the run follows an upgrade,
                      so that spec.remediation applies to a failure.
                    type: boolean
                  run:
                    description: run distinguishes this run of the tests from earlier
                      ones.
                    format: int64
                    type: integer
                required:
                - result
                type: object
              uncorrectable:
                description: |-
                  uncorrectable names the objects, with their fields, that differ from the source although it has not changed. The
                  fields are immutable, so they retain their live values.
                maxLength: 1024
                type: string
              uncorrectableObjects:
                description: uncorrectableObjects lists up to 20 of those objects.
                items:
                  description: UncorrectableObject is an object whose immutable fields
                    differ from the source.
                  properties:
                    fields:
                      description: fields names the fields, separated by commas.
                      maxLength: 256
                      type: string
                    object:
                      description: object is a kind and a name, such as ConfigMap
                        shop/settings.
                      maxLength: 640
                      type: string
                  required:
                  - fields
                  - object
                  type: object
                maxItems: 20
                type: array
                x-kubernetes-list-type: atomic
              unrun:
                description: |-
                  unrun lists the changed inputs of workloads that no pod ran when their release became healthy. For the clusters
                  that follow this one, such an input starts to soak when a pod does.
                items:
                  description: UnrunInput is a period in which no pod of a workload
                    ran a changed input.
                  properties:
                    from:
                      description: from is when the add-on was given the change.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    input:
                      description: input is a ConfigMap or Secret in the same form.
                        For the pod template, it equals workload.
                      maxLength: 320
                      type: string
                    namespace:
                      description: namespace is that of the workload.
                      maxLength: 63
                      type: string
                    until:
                      description: until is when a pod with the input was first seen
                        serving, or the input was removed.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    workload:
                      description: workload is a kind and a name, such as Deployment/web.
                      maxLength: 320
                      type: string
                  required:
                  - input
                  - namespace
                  - workload
                  type: object
                maxItems: 64
                type: array
                x-kubernetes-list-type: atomic
              warning:
                description: |-
                  warning lists problems that did not prevent the last sync, such as unknown fields or
                  unsupported annotations.
                maxLength: 4096
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: 'status.sequence may not go backwards: the stored status is newer;
            read the object again'
          rule: '!has(oldSelf.status) || !has(oldSelf.status.sequence) || (has(self.status)
            && has(self.status.sequence) && self.status.sequence >= oldSelf.status.sequence)'
        - message: the name of an add-on must be at most 63 characters, because it
            is used as a label value
          rule: size(self.metadata.name) <= 63
        - message: 'the name is also the Helm release name, which is limited to 53
            characters: set spec.releaseName'
          rule: '!has(self.spec.source.helm) || (has(self.spec.releaseName) && size(self.spec.releaseName)
            > 0) || size(self.metadata.name) <= 53'
        - message: 'an add-on cannot depend on itself: remove its own name from spec.dependsOn'
          rule: '!has(self.spec.dependsOn) || !self.spec.dependsOn.exists(d, d.name
            == self.metadata.name)'
    served: true
    storage: true
    subresources:
      status: {}
