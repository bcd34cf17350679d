---
# a comment alone
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
---
apiVersion: v1
kind: Service
metadata: {name: web}
---

---
apiVersion: example.com/v1
kind: Widget
metadata: {name: odd}
---
apiVersion: v1
kind: Namespace
metadata: {name: extra}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: web}
