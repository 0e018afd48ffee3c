# Published from the AppHost. Publishing again replaces this file.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - accounts.yaml
components:
  - services/cart-api
  - services/report
  - services/viewer
