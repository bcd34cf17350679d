{apiVersion: v2, name: argocd-apps, version: 1.0.0}
