# Published from the AppHost. Publishing again replaces this file.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: cart
  namespace: shop
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: report
  namespace: shop
