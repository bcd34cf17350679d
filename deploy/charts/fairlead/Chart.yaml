apiVersion: v2
name: fairlead
description: Runs and leases crawler egress proxies, and manages cluster add-ons from git
type: application
version: 0.13.0
appVersion: dev
kubeVersion: ">=1.30.0-0"
