{apiVersion: notification.toolkit.fluxcd.io/v1, kind: Alert, metadata: {name: chat, namespace: flux-system}}
