apiVersion: v2
name: old
version: 1.0.0
appVersion: "2.0"
kubeVersion: "<1.20.0-0"
