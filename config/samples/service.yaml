# A dual-stack Service that requests a pool. It can share its IPs with Services that have the same sharing key and
# different ports.
apiVersion: v1
kind: Service
metadata:
  name: web
  namespace: default
  annotations:
    metallb.io/address-pool: local
    metallb.io/allow-shared-ip: web
spec:
  type: LoadBalancer
  ipFamilyPolicy: PreferDualStack
  selector:
    app: web
  ports:
    - name: http
      port: 80
      targetPort: 8080
