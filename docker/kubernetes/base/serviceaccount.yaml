apiVersion: v1
kind: ServiceAccount
metadata:
  name: akkakv
# Only the nodes' pods mount the token.
automountServiceAccountToken: false
