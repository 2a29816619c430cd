{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* "true" if the live object belongs to this release. */ -}}
{{- define "metallb.isOwned" -}}
{{- if and (eq (dig "metadata" "annotations" "meta.helm.sh/release-name" "" .live) .root.Release.Name)
  (eq (dig "metadata" "annotations" "meta.helm.sh/release-namespace" "" .live) .root.Release.Namespace) }}true{{ end }}
{{- end }}

{{- /* "true" if Helm deletes the live object when the chart no longer renders it. */ -}}
{{- define "metallb.isPruned" -}}
{{- if ne (dig "metadata" "annotations" "helm.sh/resource-policy" "" .live) "keep" }}{{ include "metallb.isOwned" . }}{{ end }}
{{- end }}

{{- /* "true" if the live Deployment of this release runs MetalLB's controller. */ -}}
{{- define "metallb.replacesMetalLB" -}}
{{- $live := lookup "apps/v1" "Deployment" .Release.Namespace (print (include "metallb.fullname" .) "-controller") }}
{{- range dig "spec" "template" "spec" "containers" list $live }}
{{- if and (eq .name "controller") (not (has "/operator" (.command | default list))) }}true{{ end }}
{{- end }}
{{- end }}

{{- /* Rejects an installation or upgrade that would lose configuration or run two allocators. */ -}}
{{- define "metallb.guard" -}}
{{- if .Values.configInline }}
{{- fail "configInline is not supported; convert it to custom resources with `kubectl metallb convert`" }}
{{- end }}
{{- if .Release.IsInstall }}
{{- $own := printf "%s/%s-controller" .Release.Namespace (include "metallb.fullname" .) }}
{{- range dig "items" list (lookup "apps/v1" "Deployment" "" "") }}
{{- $name := printf "%s/%s" .metadata.namespace .metadata.name }}
{{- if and (ne $name $own) (regexMatch "metallb[/-]controller" (first .spec.template.spec.containers).image) }}
{{- fail (printf "Deployment %s runs MetalLB's controller; upgrade its release to this chart, or remove it first" $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- /* Helm 3 writes custom resources before it removes MetalLB's webhooks, whose server it has already replaced. */}}
{{- if and (hasPrefix "v3" .Capabilities.HelmVersion.Version) (include "metallb.replacesMetalLB" .) }}
{{- range $key, $_ := include "metallb.configuration" . | fromJson }}
{{- fail (printf "%s: Helm 3 cannot write these resources while it replaces MetalLB; add them in a second upgrade" $key) }}
{{- end }}
{{- end }}
{{- include "metallb.guardFrrK8s" . }}
{{- end }}

{{- /* "true" if one of the live pools in the argument has assigned IPs. */ -}}
{{- define "metallb.hasAssignedIPs" -}}
{{- $unreported := false }}
{{- range . }}
{{- if not .status }}{{ $unreported = true }}{{ else if or .status.assignedIPv4 .status.assignedIPv6 }}true{{ end }}
{{- end }}
{{- /* A pool that was created while the operator is stopped has no status, but the speakers announce its IPs. */}}
{{- if $unreported }}
{{- range dig "items" list (lookup "v1" "Service" "" "") }}
{{- if and (dig "metadata" "annotations" "metallb.io/ip-allocated-from-pool" "" .) (dig "status" "loadBalancer" "ingress" list .) }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- /* What the advertisement .spec selects among the names .pools, as a JSON list. A pool selector stands for itself, and "*" for any. */ -}}
{{- define "metallb.advertisedPools" -}}
{{- $selected := list }}
{{- range .spec.ipAddressPools }}{{ if has . $.pools }}{{ $selected = append $selected . }}{{ end }}{{ end }}
{{- range .spec.ipAddressPoolSelectors }}{{ $selected = append $selected (toJson .) }}{{ end }}
{{- if not (or .spec.ipAddressPools .spec.ipAddressPoolSelectors) }}{{ $selected = append .pools "*" }}{{ end }}
{{- toJson $selected }}
{{- end }}

{{- /* "true" if the advertisement .name of .live selects one of the names .pools, and no entry of .kept begins to select that pool instead. */ -}}
{{- define "metallb.lacksSuccessor" -}}
{{- $gained := list }}
{{- range $name, $spec := .kept }}
{{- $before := list }}
{{- if hasKey $.live $name }}{{ $before = include "metallb.advertisedPools" (dict "spec" (dig $name "spec" dict $.live) "pools" $.pools) | fromJsonArray }}{{ end }}
{{- range include "metallb.advertisedPools" (dict "spec" $spec "pools" $.pools) | fromJsonArray }}
{{- if not (has . $before) }}{{ $gained = append $gained . }}{{ end }}
{{- end }}
{{- end }}
{{- range include "metallb.advertisedPools" (dict "spec" (dig .name "spec" dict .live) "pools" .pools) | fromJsonArray }}
{{- if not (or (eq . "*") (has . $gained) (and (hasPrefix "{" .) (has "*" $gained))) }}true{{ end }}
{{- end }}
{{- end }}

{{- /*
The error for values that omit a pool with assigned IPs, an advertisement of such a pool, or the release's last resource of a kind, while IPs are assigned.
Helm drops the previous values as soon as a command has --set or --values, unless a flag says otherwise.
*/ -}}
{{- define "metallb.omissionError" -}}
{{- $configuration := include "metallb.configuration" . | fromJson }}
{{- $pools := include "metallb.liveObjects" (dict "root" . "key" "ipAddressPools") | fromJson }}
{{- $used := list }}{{ $omitted := list }}{{ $deleted := list }}
{{- range $name, $pool := $pools }}
{{- if or (not $pool.status) $pool.status.assignedIPv4 $pool.status.assignedIPv6 }}{{ $used = append $used $name }}{{ end }}
{{- end }}
{{- /* The webhook denies the deletion of a resource in use, so each kind precedes those that it refers to. */}}
{{- range $key := list "l2Advertisements" "bgpAdvertisements" "bgpPeers" "ipAddressPools" "bfdProfiles" "communities" }}
{{- $kept := get $configuration $key | default dict }}
{{- range $name := include "metallb.prunedNames" (dict "root" $ "key" $key) | fromJsonArray }}
{{- $isUsed := and (eq $key "ipAddressPools") (has $name $used) }}
{{- if and (hasSuffix "Advertisements" $key) (not (hasKey $kept $name)) }}
{{- $live := include "metallb.liveObjects" (dict "root" $ "key" $key) | fromJson }}
{{- $isUsed = include "metallb.lacksSuccessor" (dict "name" $name "live" $live "kept" $kept "pools" $used) }}
{{- end }}
{{- if or (not $kept) (and $isUsed (not (hasKey $kept $name))) }}
{{- $omitted = append $omitted (print $key "." $name) }}
{{- $deleted = append $deleted (printf "%s.metallb.io/%s" (lower $key) $name) }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $omitted (include "metallb.hasAssignedIPs" $pools) -}}
The new values have no {{ join ", " $omitted }}, so Helm would delete these resources while Services have IPs. Nothing was changed.
To keep the release's values, add your --set and --values options to this command:
  helm upgrade {{ .Release.Name }} "$CHART" --namespace {{ .Release.Namespace }} --reset-then-reuse-values
To delete the resources on purpose, which can take VIPs down, run this command before the upgrade:
  kubectl -n {{ .Release.Namespace }} delete {{ join " " $deleted }}
To keep the resources, and manage them with kubectl from now on, run this command instead:
  kubectl -n {{ .Release.Namespace }} annotate {{ join " " $deleted }} helm.sh/resource-policy=keep
{{- end }}
{{- end }}

{{- /* Rejects an upgrade that would close all sessions of MetalLB's bundled frr-k8s at once, or delete a user's FRRConfiguration. */ -}}
{{- define "metallb.guardFrrK8s" -}}
{{- $ns := .Release.Namespace }}
{{- $crd := lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" "frrconfigurations.frrk8s.metallb.io" }}
{{- if $crd }}
{{- $own := list }}
{{- $ownSessions := dict }}
{{- range dig "items" list (lookup "frrk8s.metallb.io/v1beta1" "FRRConfiguration" "" "") }}
{{- $node := dig "spec" "nodeSelector" "matchLabels" "kubernetes.io/hostname" "" . }}
{{- if or (ne .metadata.namespace $ns) (ne .metadata.name (print "metallb-" $node)) }}
{{- $own = append $own .metadata.name }}
{{- range $router := dig "spec" "bgp" "routers" list . }}
{{- range .neighbors }}{{ $_ := set $ownSessions (list $router.vrf .address .interface | compact | join " ") (last $own) }}{{ end }}
{{- end }}
{{- end }}
{{- end }}
{{- range dig "items" list (lookup "apps/v1" "DaemonSet" $ns "") }}
{{- if and (eq (dig "metadata" "labels" "app.kubernetes.io/name" "" .) "frr-k8s") (include "metallb.isOwned" (dict "root" $ "live" .)) }}
{{- $peers := dig "items" list (lookup "metallb.io/v1beta2" "BGPPeer" $ns "") }}
{{- $fix := "First follow \"Move BGP from the bundled frr-k8s\" in docs/how-to/migration-frr-k8s.md" }}
{{- range list . $crd (lookup "v1" "ServiceAccount" $ns (.spec.template.spec.serviceAccountName | default "default")) }}
{{- if and (or $peers $own) (include "metallb.isPruned" (dict "root" $ "live" .)) }}
{{- fail (printf "Helm would delete %s %s, which the BGP sessions of all nodes depend on. %s" .kind .metadata.name $fix) }}
{{- end }}
{{- end }}
{{- if not $.Values.frrk8s.external }}
{{- range $peer := $peers }}
{{- with get $ownSessions (list .spec.vrf .spec.peerAddress .spec.interface | compact | join " ") }}
{{- fail (printf "FRRConfiguration %s would keep the session of BGPPeer %s in frr-k8s. Follow \"Keep your own FRRConfigurations\" in docs/how-to/migration-frr-k8s.md" . $peer.metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- if and $own (include "metallb.isPruned" (dict "root" . "live" $crd)) }}
{{- fail (printf "Helm would delete FRRConfiguration %s with its CRD. First: kubectl annotate crd %s helm.sh/resource-policy=keep" (first $own) $crd.metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
