apiVersion: batch/v1
kind: Job
metadata:
  name: job-{{ randAlphaNum 5 | lower }}
