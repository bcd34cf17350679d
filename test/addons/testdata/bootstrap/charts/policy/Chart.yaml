{apiVersion: v2, name: policy, version: 1.0.0}
