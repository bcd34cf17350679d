apiVersion: v2
name: doubled
version: 1.0.0
appVersion: "2.0"
