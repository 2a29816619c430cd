# The canary's Service. The operator adds nodeChecks.nodePort.
apiVersion: v1
kind: Service
metadata:
  name: canary
  labels:
    app: metallb
    component: canary
spec:
  type: NodePort
  externalTrafficPolicy: Local
  ipFamilyPolicy: PreferDualStack
  selector:
    app: metallb
    component: canary
  ports:
    - port: 7949
      protocol: TCP
      targetPort: 7949
