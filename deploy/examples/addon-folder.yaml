# An add-on from a folder in a git repository: plain manifests or, as here, a kustomization.
# `fairlead dev` creates a repository from deploy/examples/folder in its state directory, and
# writes .fairlead/examples/addon-folder.yaml with that path. Apply that file, or set repo below
# to your own repository. docs/reference/addon.md describes every field.
#
#   kubectl apply -f .fairlead/examples/addon-folder.yaml
#   kubectl wait --for=condition=Ready radd/team --timeout=60s
#   kubectl -n team get configmap,limitrange
#
# A commit in .fairlead/examples/repository is synced within 5 minutes.
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata:
  name: team
spec:
  namespace: team
  createNamespace: true
  source:
    git:
      repo: /path/to/repository
      path: team
      revision: main
  # The generated ConfigMap's name includes a hash of its content, so delete the previous one.
  prune: true
