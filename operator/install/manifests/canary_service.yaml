# Both of the canary's Services. The operator adds the name and the externalTrafficPolicy.
apiVersion: v1
kind: Service
metadata:
  labels:
    app: metallb
    component: canary
spec:
  type: NodePort
  ipFamilyPolicy: PreferDualStack
  selector:
    app: metallb
    component: canary
  ports:
    - port: 7949
      protocol: TCP
      targetPort: 7949
