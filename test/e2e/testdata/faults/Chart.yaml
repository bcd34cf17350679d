apiVersion: v2
name: faults
version: 1.2.3
