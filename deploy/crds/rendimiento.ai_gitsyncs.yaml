---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.23.0
  name: gitsyncs.rendimiento.ai
spec:
  group: rendimiento.ai
  names:
    categories:
    - fairlead
    kind: GitSync
    listKind: GitSyncList
    plural: gitsyncs
    singular: gitsync
  scope: Cluster
  versions:
  - additionalPrinterColumns:
    - jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      type: string
    - jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - jsonPath: .spec.repo
      name: Repo
      priority: 1
      type: string
    - jsonPath: .status.commit
      name: Commit
      priority: 1
      type: string
    - jsonPath: .spec.cluster
      name: Cluster
      type: string
    name: v1alpha1
    schema:
      openAPIV3Schema:
        description: |-
          GitSync creates, updates and deletes Addons to match the definition files in a git
          repository. Deleting a GitSync leaves its Addons in place.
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
            description: spec locates the definition files.
            properties:
              approveRemoval:
                description: |-
                  approveRemoval approves the Addon deletions that are listed in status.pendingRemoval. Set it to the value of
                  status.pendingRemoval.hash.
                maxLength: 64
                type: string
              approveUntested:
                description: |-
                  approveUntested makes a change wait for approval if a followed cluster cannot test it, because only this cluster
                  has it. If it is false, such a change is applied with a note in the add-on's history. Defaults to true.
                type: boolean
              branch:
                description: branch is the branch to follow and commit to. Defaults
                  to the repository's default branch.
                maxLength: 253
                pattern: ^([^\s-]\S*)?$
                type: string
              branchPrefix:
                description: |-
                  branchPrefix begins the names of the branches for pull requests. Set it if the host has a rule for branch names.
                  Defaults to fairlead-.
                maxLength: 64
                pattern: ^(([A-Za-z0-9_][-A-Za-z0-9_]*[./])*([A-Za-z0-9_][-A-Za-z0-9_]*)?)$
                type: string
              cluster:
                description: cluster is this cluster's name in the clusters file.
                  The definitions that have the field clusters require it.
                maxLength: 63
                pattern: ^([a-zA-Z0-9]([-._a-zA-Z0-9]*[a-zA-Z0-9])?)?$
                type: string
              clustersFile:
                description: clustersFile is the path of the clusters file in the
                  repository. Defaults to clusters.yaml.
                maxLength: 1024
                type: string
                x-kubernetes-validations:
                - message: clustersFile must be relative to the repository root and
                    must not contain ..
                  rule: '!self.matches(''^/|(^|/)[.][.](/|$)'')'
              commitStatus:
                description: |-
                  commitStatus posts a status on each commit that changes an add-on, with the credentials of
                  credentialsSecretRef.
                properties:
                  apiURL:
                    description: |-
                      apiURL is the root of the host's API, such as https://git.example/gitlab/api/v4. By default it is derived
                      from repo.
                    maxLength: 2048
                    type: string
                    x-kubernetes-validations:
                    - message: apiURL must begin with https:// or http://, and have
                        no credentials or query
                      rule: self.matches('^https?://[^/@?#]+(/[^?#]*)?$')
                  cluster:
                    description: |-
                      cluster is this cluster's name in a status, such as production in fairlead/production/ADDON. Clusters that
                      share a repository need different names.
                    maxLength: 63
                    pattern: ^[a-zA-Z0-9]([-._a-zA-Z0-9]*[a-zA-Z0-9])?$
                    type: string
                  provider:
                    description: provider is the kind of git host. Use gitea for Forgejo.
                    enum:
                    - github
                    - gitlab
                    - gitea
                    type: string
                required:
                - cluster
                - provider
                type: object
              committerEmail:
                description: |-
                  committerEmail is the committer's address in the commits that Fairlead writes, and the author's unless that person
                  has signed in with an address. Set it if the host has a rule for these addresses. Defaults to fairlead@localhost.
                maxLength: 254
                pattern: ^([^\s<>@]+@[^\s<>@]+)?$
                type: string
              credentialsSecretRef:
                description: |-
                  credentialsSecretRef names a Secret in Fairlead's namespace with the repository's credentials. For HTTPS, set
                  the key token, or the keys username and password. For SSH, set identity and known_hosts. For a GitHub App,
                  set githubAppID or githubAppClientID, githubAppPrivateKey, and githubAppInstallationID or githubAppInstallationOwner.
                  The Secret may also hold a CA certificate in ca.crt (or caFile), and a client certificate in tls.crt and tls.key.
                properties:
                  name:
                    description: name is the name of the Secret.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              follow:
                description: follow names the clusters that must run a change to an
                  add-on before this cluster applies it.
                items:
                  description: 'FollowedCluster is another Fairlead installation:
                    one that must run a change first, or a peer.'
                  properties:
                    allowPlaintext:
                      description: |-
                        allowPlaintext permits sending the token to a public address without TLS, which exposes it to the network.
                        A private address or a Service does not need it.
                      type: boolean
                    name:
                      description: name identifies the cluster in messages, such as
                        staging.
                      maxLength: 63
                      pattern: ^[a-zA-Z0-9]([-._a-zA-Z0-9]*[a-zA-Z0-9])?$
                      type: string
                    tokenSecretRef:
                      description: |-
                        tokenSecretRef names a Secret in Fairlead's namespace. Its key token is an API token of that cluster with
                        the read scope. Its optional key ca.crt is the CA of that cluster's certificate.
                      properties:
                        name:
                          description: name is the name of the Secret.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    url:
                      description: url is the address of that cluster's HTTP API.
                      maxLength: 2048
                      type: string
                      x-kubernetes-validations:
                      - message: url must begin with https:// or http://, and have
                          no credentials or query
                        rule: self.matches('^https?://[^/@?#]+(/[^?#]*)?$')
                  required:
                  - name
                  - url
                  type: object
                maxItems: 8
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              interval:
                default: 3m
                description: interval is the time between polls of the repository.
                maxLength: 32
                type: string
                x-kubernetes-validations:
                - message: interval must be a duration of at least 1s, such as 3m
                  rule: duration(self) >= duration('1s')
              path:
                default: addons
                description: path is the folder that holds the definition files.
                maxLength: 1024
                type: string
                x-kubernetes-validations:
                - message: path must be relative to the repository root and must not
                    contain ..
                  rule: '!self.matches(''^/|(^|/)[.][.](/|$)'')'
              peers:
                description: |-
                  peers names further clusters to show on the Clusters page and in `fairlead clusters`. No change waits for them.
                  The list may include this cluster.
                items:
                  description: 'FollowedCluster is another Fairlead installation:
                    one that must run a change first, or a peer.'
                  properties:
                    allowPlaintext:
                      description: |-
                        allowPlaintext permits sending the token to a public address without TLS, which exposes it to the network.
                        A private address or a Service does not need it.
                      type: boolean
                    name:
                      description: name identifies the cluster in messages, such as
                        staging.
                      maxLength: 63
                      pattern: ^[a-zA-Z0-9]([-._a-zA-Z0-9]*[a-zA-Z0-9])?$
                      type: string
                    tokenSecretRef:
                      description: |-
                        tokenSecretRef names a Secret in Fairlead's namespace. Its key token is an API token of that cluster with
                        the read scope. Its optional key ca.crt is the CA of that cluster's certificate.
                      properties:
                        name:
                          description: name is the name of the Secret.
                          maxLength: 253
                          minLength: 1
                          type: string
                      required:
                      - name
                      type: object
                    url:
                      description: url is the address of that cluster's HTTP API.
                      maxLength: 2048
                      type: string
                      x-kubernetes-validations:
                      - message: url must begin with https:// or http://, and have
                          no credentials or query
                        rule: self.matches('^https?://[^/@?#]+(/[^?#]*)?$')
                  required:
                  - name
                  - url
                  type: object
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              recursive:
                description: |-
                  recursive also reads the definitions in subfolders of path. Other YAML files there, such as
                  manifests and values, are ignored.
                type: boolean
              repo:
                description: |-
                  repo is an https:// or ssh:// URL, user@host:path, owner/name (on github.com), or the
                  absolute path of a local repository.
                maxLength: 2048
                type: string
                x-kubernetes-validations:
                - message: repo must be an https:// or ssh:// URL, user@host:path,
                    owner/name or an absolute path
                  rule: self.matches('^([A-Za-z0-9_.-]+/[A-Za-z0-9_.-]+|(https?|ssh)://[^/].*|[A-Za-z0-9_.-]+@[A-Za-z0-9_.-]+:.+|file:///.*|/.*)$')
                - message: repo must not contain credentials; use credentialsSecretRef
                  rule: '!self.matches(''^(https?://[^/]*|ssh://[^/]*:[^/]*)@'') ||
                    self.matches(''^https?://[A-Za-z0-9._-]{1,50}@(bitbucket[.]org/|[^/@]+/(.*/)?_git/)'')'
              requirePullRequest:
                description: |-
                  requirePullRequest turns each edit from the console or the API into a pull request, even if the credentials
                  may push to the branch. By default, only an edit that the branch refuses becomes one.
                type: boolean
              serviceAccountRef:
                description: |-
                  serviceAccountRef confines every Addon of this GitSync to the permissions of a ServiceAccount. A definition
                  cannot name another account, or take over an Addon that has another account or none.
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
              soak:
                description: soak is how long each followed cluster must have run
                  a change while healthy, such as 2h. Defaults to 0s.
                maxLength: 32
                type: string
                x-kubernetes-validations:
                - message: soak must be a duration in hours, minutes and seconds,
                    such as 48h or 1h30m
                  rule: self.matches('^([0-9]{1,5}(h|m|s)){1,3}$')
              webhookSecretRef:
                description: |-
                  webhookSecretRef names a Secret in Fairlead's namespace whose key "token" authenticates
                  push webhooks.
                properties:
                  name:
                    description: name is the name of the Secret.
                    maxLength: 253
                    minLength: 1
                    type: string
                required:
                - name
                type: object
              windows:
                description: windows allow changes to this GitSync's add-ons only
                  while one of them is open.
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
            - repo
            type: object
            x-kubernetes-validations:
            - message: soak requires follow
              rule: '!has(self.soak) || has(self.follow) && size(self.follow) > 0'
            - message: commitStatus requires credentialsSecretRef
              rule: '!has(self.commitStatus) || has(self.credentialsSecretRef)'
          status:
            default:
              observedGeneration: 0
            description: |-
              status is the result of the latest sync.
              The default makes Flux and Helm wait for the first reconcile.
            properties:
              applied:
                description: applied lists the Addons created or updated for this
                  commit.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              branch:
                description: branch is the branch that was read.
                type: string
              commit:
                description: commit is the commit that was last synced.
                type: string
              conditions:
                description: conditions holds the Ready condition.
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
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              definitions:
                description: definitions is the number of valid definition files.
                type: integer
              heldUninstalls:
                description: heldUninstalls lists the uninstalls that wait for the
                  followed clusters, or for approval.
                items:
                  description: HeldUninstall is an uninstall that waits for the followed
                    clusters, or for approval.
                  properties:
                    addon:
                      description: addon is the add-on whose definition was deleted.
                      type: string
                    author:
                      description: author is who deleted the definition.
                      type: string
                    cause:
                      description: cause is Untested or Stalled if the wait does not
                        end without a person.
                      enum:
                      - Untested
                      - Behind
                      - Stalled
                      - Rejected
                      type: string
                    commit:
                      description: commit brought the deletion to the branch.
                      type: string
                    listed:
                      description: listed is the digest of the objects to delete,
                        if this cluster has proposed the uninstall.
                      type: string
                    message:
                      description: message says what the uninstall waits for.
                      type: string
                    since:
                      description: since is when the wait began.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    with:
                      description: with lists the first 100 add-ons that changed in
                        the same poll. The uninstall also waits for their soak.
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                  required:
                  - addon
                  - commit
                  - message
                  - since
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              invalid:
                description: invalid lists the first 100 definition files that were
                  skipped because of an error. Their Addons are retained.
                items:
                  description: InvalidFile is a definition file that could not be
                    applied.
                  properties:
                    addon:
                      description: addon is the add-on that the file defines, as far
                        as that can be determined.
                      type: string
                    duplicate:
                      description: duplicate is true if another file defines that
                        add-on, so that skipping this one does not affect it.
                      type: boolean
                    file:
                      description: file is the path in the repository.
                      type: string
                    message:
                      description: message gives the cause, and the line if it is
                        known.
                      type: string
                  required:
                  - file
                  - message
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              observedGeneration:
                description: observedGeneration is the metadata.generation that this
                  status reflects.
                format: int64
                type: integer
              observedInputs:
                description: |-
                  observedInputs identifies the metadata.generation and the value of the rendimiento.ai/refresh annotation that
                  this status reflects.
                type: string
              observedResourceVersion:
                description: |-
                  observedResourceVersion is the metadata.resourceVersion at which observedInputs was read. This status answers every
                  request up to that version.
                maxLength: 64
                type: string
              pendingRemoval:
                description: |-
                  pendingRemoval is a removal that is waiting for approval, because it would delete several Addons and more
                  than 30% of those that this GitSync manages.
                properties:
                  addons:
                    description: addons lists the Addons that would be deleted.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                  hash:
                    description: hash identifies this set of deletions. Copy it to
                      spec.approveRemoval to approve them.
                    type: string
                  since:
                    description: since is the last commit that was synced with no
                      removal pending.
                    type: string
                  uninstall:
                    description: uninstall lists the Addons whose objects would be
                      deleted as well.
                    items:
                      type: string
                    type: array
                    x-kubernetes-list-type: atomic
                required:
                - addons
                - hash
                type: object
              pins:
                description: pins lists the first 500 fields with which an override
                  chooses an add-on's source for this cluster.
                items:
                  description: Pin is a field of an add-on's source that an override
                    sets.
                  properties:
                    addon:
                      description: addon is the add-on's name.
                      type: string
                    field:
                      description: field is helm.chart, helm.version, git.path, git.revision,
                        oci.tag, oci.semver or oci.digest.
                      type: string
                    value:
                      description: value is the field's value in this cluster.
                      type: string
                  required:
                  - addon
                  - field
                  - value
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              removed:
                description: removed lists the Addons deleted for this commit.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              sequence:
                description: sequence increases with every status write, so that an
                  outdated write cannot overwrite a newer status.
                format: int64
                type: integer
              syncedAt:
                description: syncedAt is the time at which status.commit was synced.
                format: date-time
                pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                type: string
              uninstalled:
                description: uninstalled lists the last 100 add-ons that a commit
                  uninstalled, for the clusters that follow this one.
                items:
                  description: UninstallRecord is an uninstall that a commit requested.
                  properties:
                    addon:
                      description: addon is the add-on's name.
                      type: string
                    finishedAt:
                      description: finishedAt is when the Addon was first seen to
                        be gone.
                      format: date-time
                      pattern: ^[0-9-]{10}T[0-9:]{8}([.,][0-9]+)?(Z|[+-]([01][0-9]|2[0-4]):([0-5][0-9]|60))$
                      type: string
                    reverted:
                      description: reverted is true if the definition has since been
                        restored.
                      type: boolean
                  required:
                  - addon
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              unread:
                description: |-
                  unread lists the first 100 definition files under spec.path that the sync does not read, such as files in a
                  subfolder when spec.recursive is not set. If skipping a file would delete an existing Addon, the Addon is
                  retained and the file is listed in status.invalid instead.
                items:
                  description: InvalidFile is a definition file that could not be
                    applied.
                  properties:
                    addon:
                      description: addon is the add-on that the file defines, as far
                        as that can be determined.
                      type: string
                    duplicate:
                      description: duplicate is true if another file defines that
                        add-on, so that skipping this one does not affect it.
                      type: boolean
                    file:
                      description: file is the path in the repository.
                      type: string
                    message:
                      description: message gives the cause, and the line if it is
                        known.
                      type: string
                  required:
                  - file
                  - message
                  type: object
                type: array
                x-kubernetes-list-type: atomic
              unselected:
                description: unselected names the first 500 add-ons whose definitions
                  do not select this cluster.
                items:
                  type: string
                type: array
                x-kubernetes-list-type: atomic
              warning:
                description: |-
                  warning is set if spec.cluster is not the installation's --cluster-name, although the clusters file has an entry
                  of that name. It blocks nothing.
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: the name is used as a label value and must be at most 63 characters
          rule: size(self.metadata.name) <= 63
    served: true
    storage: true
    subresources:
      status: {}
