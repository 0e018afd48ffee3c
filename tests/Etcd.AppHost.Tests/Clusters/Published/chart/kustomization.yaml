# Published from the AppHost. Publishing again replaces this file.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - accounts.yaml
patches:
  - path: services/cart-api.yaml
    target:
      kind: Deployment
      name: cart-api
  - path: services/report.yaml
    target:
      kind: Deployment
      name: report
  - path: services/viewer.yaml
    target:
      kind: Deployment
      name: viewer
