# The permission to patch pods/status includes a pod's IPs and labels, and would let the operator redirect any Service.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: metallb-pod-readiness
  labels:
    app: metallb
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [pods/status]
  matchConditions:
    # Kustomize does not update this name if you change the namespace or the ServiceAccount.
    - name: operator
      expression: request.userInfo.username == "system:serviceaccount:metallb-system:controller"
  variables:
    - name: new
      expression: dyn(object)
    - name: old
      expression: dyn(oldObject)
  validations:
    - message: the operator must not change a pod's metadata
      reason: Forbidden
      expression: >-
        variables.new.metadata.all(k, k == "managedFields" || k in variables.old.metadata) &&
        variables.old.metadata.all(k, k == "managedFields" ||
        k in variables.new.metadata && variables.new.metadata[k] == variables.old.metadata[k])
    - message: the operator must not change a pod's status, except for its conditions
      reason: Forbidden
      expression: >-
        variables.new.status.all(k, k in variables.old.status) &&
        variables.old.status.all(k, k == "conditions" ||
        k in variables.new.status && variables.new.status[k] == variables.old.status[k])
    - message: the operator may only set a pod's Ready condition to False
      reason: Forbidden
      expression: >-
        variables.new.status.conditions.filter(c, c.type == "Ready").map(c, c.status) == ["False"] &&
        variables.new.status.conditions.filter(c, c.type != "Ready") ==
        variables.old.status.conditions.filter(c, c.type != "Ready")
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: metallb-pod-readiness
  labels:
    app: metallb
spec:
  policyName: metallb-pod-readiness
  validationActions: [Deny]
---
# All speakers share a ServiceAccount. The node name in a pod's token keeps one speaker from posing as a majority.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: metallb-down-reports
  labels:
    app: metallb
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [metallb.io]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [configurationstates]
  variables:
    - name: new
      expression: object.metadata.?annotations[?"metallb.io/nodes-down"].orValue("")
    - name: old
      expression: 'oldObject == null ? "" : oldObject.metadata.?annotations[?"metallb.io/nodes-down"].orValue("")'
  validations:
    - message: only a pod on the ConfigurationState's node may set the annotation metallb.io/nodes-down
      reason: Forbidden
      expression: >-
        variables.new == "" || variables.new == variables.old ||
        request.userInfo.?extra[?"authentication.kubernetes.io/node-name"].orValue([])
        .exists(node, object.metadata.name == "speaker-" + node)
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: metallb-down-reports
  labels:
    app: metallb
spec:
  policyName: metallb-down-reports
  validationActions: [Deny]
