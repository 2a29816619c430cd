{{- /* The comments in config/rbac/controller.yaml give the purpose of each rule. */ -}}
{{- include "metallb.defaults" . }}
{{- if .Values.rbac.create }}
{{- $full := include "metallb.fullname" . }}
{{- $gossip := include "metallb.gossipSecret" . }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ $full }}:controller
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [services, namespaces, nodes]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [namespaces]
    verbs: [get]
  - apiGroups: [""]
    resources: [services/status]
    verbs: [patch]
  - apiGroups: [""]
    resources: [events]
    verbs: [create, patch]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [kube-proxy]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    verbs: [list, watch]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [metallb-webhook-configuration]
    verbs: [create, delete, patch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [list, watch]
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - bfdprofiles.metallb.io
      - bgpadvertisements.metallb.io
      - bgppeers.metallb.io
      - bgpsessions.metallb.io
      - communities.metallb.io
      - configurationstates.metallb.io
      - ipaddresspools.metallb.io
      - l2advertisements.metallb.io
      - metallbs.metallb.io
      - servicebgpstatuses.metallb.io
      - servicel2statuses.metallb.io
    verbs: [create, get, patch, update]
  - apiGroups: [authentication.k8s.io]
    resources: [tokenreviews]
    verbs: [create]
  - apiGroups: [authorization.k8s.io]
    resources: [subjectaccessreviews]
    verbs: [create]
  # This ClusterRole owns the Lease, the operator's Secrets and, without Helm, the ValidatingWebhookConfiguration.
  - apiGroups: [rbac.authorization.k8s.io]
    resources: [clusterroles]
    resourceNames: ["{{ $full }}:controller"]
    verbs: [get]
---
{{ include "metallb.binding" (dict "root" . "kind" "ClusterRole" "name" (print $full ":controller") "component" "controller") }}
{{- if .Values.rbac.controlPlaneVIPs }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $full }}:control-plane-vips
  namespace: kube-system
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
{{ include "metallb.binding" (dict "root" . "kind" "Role" "name" (print $full ":control-plane-vips") "namespace" "kube-system" "component" "controller") }}
{{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $full }}-controller
  namespace: {{ .Release.Namespace }}
  labels: {{- include "metallb.labels" . | nindent 4 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [create]
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ eq .Values.controller.webhookMode "onlywebhook" | ternary "metallb-webhook" "metallb-controller" }}]
    verbs: [get, list, update, watch]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [list, watch]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [{{ quote $gossip }}, {{ $gossip }}-keys, metallb-speaker-passwords, metallb-webhook-cert]
    verbs: [create, get, patch]
  - apiGroups: [""]
    resources: [pods]
    verbs: [get, list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [{{ $full }}-controller, {{ $full }}-webhook-server]
    verbs: [get, list, watch]
  - apiGroups: [metallb.io]
    resources: [metallbs]
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources: [metallbs/status, bgppeers/status, ipaddresspools/status]
    verbs: [patch]
  - apiGroups: [metallb.io]
    resources:
      - bfdprofiles
      - bgpadvertisements
      - bgppeers
      - communities
      - configurationstates
      - ipaddresspools
      - l2advertisements
    verbs: [list, watch]
  - apiGroups: [metallb.io]
    resources: [bgpsessions]
    verbs: [delete, list, patch, watch]
  - apiGroups: [metallb.io]
    resources: [configurationstates, configurationstates/status]
    resourceNames: [controller]
    verbs: [create, patch]
---
{{ include "metallb.binding" (dict "root" . "kind" "Role" "name" (print $full "-controller") "component" "controller") }}
{{- end }}
