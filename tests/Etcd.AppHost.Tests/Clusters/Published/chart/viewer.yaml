# Published from the AppHost. Publishing again replaces this file.
# Kustomize fails unless it finds this Deployment, service account and container. Name yours with WithEtcdDeployment in the AppHost.
# If the account is the one in accounts.yaml, delete serviceAccountName from the Deployment instead.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: Deployment, name: "viewer-v2"}
    patch: '[{"op": "test", "path": "/spec/template/spec/serviceAccountName", "value": "identity"}]'
  - target: {kind: Deployment, name: "viewer-v2"}
    path: patch.yaml
replacements:
  - source: {kind: Deployment, name: "viewer-v2", fieldPath: "spec.template.spec.containers.[name=app].image"}
    targets:
      - select: {kind: Deployment, name: "viewer-v2"}
        fieldPaths: ["spec.template.spec.containers.[name=app].image"]
