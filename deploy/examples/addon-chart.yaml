# An add-on from a Helm chart. `fairlead dev` serves deploy/examples/charts at the URL below.
# With another --echo-port, apply .fairlead/examples/addon-chart.yaml, which has the actual URL.
# docs/reference/addon.md describes every field.
#
#   kubectl apply -f deploy/examples/addon-chart.yaml
#   kubectl wait --for=condition=Ready radd/hello --timeout=60s
#   kubectl get radd hello
#   kubectl -n hello get configmap hello -o yaml
apiVersion: rendimiento.ai/v1alpha1
kind: Addon
metadata:
  name: hello
spec:
  namespace: hello
  createNamespace: true
  source:
    helm:
      repo: http://127.0.0.1:8085/charts
      chart: hello
      version: ^1.0 # the newest match; see status.resolved
  values: |
    greeting: Good morning
  # Delete objects that the chart no longer renders.
  prune: true
  # Uncomment to hold each change in phase OutOfSync until it is approved:
  # fairlead addon diff hello; fairlead addon sync hello
  # manualSync: true
