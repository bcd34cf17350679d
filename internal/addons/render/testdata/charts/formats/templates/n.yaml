apiVersion: v1
kind: ConfigMap
metadata:
  name: numbers
data:
  plain: "{{ printf "%.0f" .Values.count }}"
