apiVersion: v1
kind: PersistentVolume
metadata: {name: history}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  storageClassName: history
  hostPath: {path: "$HISTORY"}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: history, namespace: egress}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: history
  resources: {requests: {storage: 1Gi}}
