# The Helm chart. Its templates read the Kustomize files in kubernetes/, so both install the same objects.
apiVersion: v2
name: akkakv
description: A distributed key-value store in the style of Dynamo
type: application
# The release workflow sets both versions.
version: 0.0.0
appVersion: latest
kubeVersion: ">=1.30.0-0"
