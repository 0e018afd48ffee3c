# Published from the AppHost. Publishing again replaces this file.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: cart-api
spec:
  template:
    spec:
      containers:
        - name: cart-api
          env:
            - name: ConnectionStrings__main-store
              valueFrom:
                secretKeyRef:
                  name: etcd-user-cart
                  key: connectionString
            - name: MAIN_STORE_ENDPOINTS
              valueFrom:
                secretKeyRef:
                  name: etcd-user-cart
                  key: endpoints
            - name: MAIN_STORE_HOST
              value: etcd.store.svc
            - name: MAIN_STORE_PORT
              value: "2379"
            - name: MAIN_STORE_URI
              value: https://etcd.store.svc:2379
            - name: MAIN_STORE_USERNAME
              value: cart
            - name: MAIN_STORE_TOKENFILE
              value: /var/run/secrets/etcd/token
            - name: MAIN_STORE_CAFILE
              value: /var/run/secrets/etcd/ca.crt
            - name: DOTNET_ENVIRONMENT
              value: Canary
            - name: Aspire__Etcd__Configuration__ServiceName
              value: Cart
            - name: Aspire__Etcd__Configuration__PrivateKeyFile
              value: /var/run/secrets/etcd/sealing.key
          volumeMounts:
            - name: etcd
              mountPath: /var/run/secrets/etcd
              readOnly: true
      volumes:
        - name: etcd
          projected:
            sources:
              - serviceAccountToken:
                  audience: etcd.store
                  path: token
              - secret:
                  name: etcd-user-cart
                  items:
                    - key: ca.crt
                      path: ca.crt
              - secret:
                  name: etcd-cart-api-sealing
                  items:
                    - key: sealing.key
                      path: sealing.key
