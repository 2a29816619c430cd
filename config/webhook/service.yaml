apiVersion: v1
kind: Service
metadata:
  name: metallb-webhook-service
  namespace: metallb-system
  labels:
    app: metallb
spec:
  # The named target port selects the pods that serve the webhooks. During a migration that includes MetalLB's
  # controller, so the API server always has an endpoint.
  selector:
    app: metallb
  ports:
    - name: webhook
      port: 443
      protocol: TCP
      targetPort: webhook-server
