{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /* Validates label selectors as lib/config/selectors.c does. Each template fails with the field .path, or prints nothing. */ -}}

{{- /* Fails if the list .items has an item twice. */ -}}
{{- define "metallb.checkUnique" -}}
{{- $seen := dict }}
{{- range .items }}
{{- if hasKey $seen (toJson .) }}{{ fail (printf "%s: %s is listed twice" $.path (toJson .)) }}{{ end }}
{{- $_ := set $seen (toJson .) true }}
{{- end }}
{{- end }}

{{- /* Fails if .key is not a label key, or if an item of .values is not a label value. */ -}}
{{- define "metallb.checkLabel" -}}
{{- $name := "[a-zA-Z0-9]([-_.a-zA-Z0-9]{0,61}[a-zA-Z0-9])?" }}
{{- $dnsLabel := "[a-z0-9]([-a-z0-9]*[a-z0-9])?" }}
{{- if not (regexMatch (printf `^(%s(\.%s)*/)?%s$` $dnsLabel $dnsLabel $name) .key) }}
{{- fail (printf "%s: %q is not a valid label key" .path .key) }}
{{- end }}
{{- range .values }}
{{- if not (regexMatch (printf "^(%s)?$" $name) .) }}{{ fail (printf "%s: %q is not a valid label value" $.path .) }}{{ end }}
{{- end }}
{{- end }}

{{- /* Fails if the list .selectors is invalid. */ -}}
{{- define "metallb.checkSelectors" -}}
{{- range $i, $selector := .selectors }}
{{- $path := printf "%s[%d]" $.path $i }}
{{- range $key, $value := .matchLabels }}
{{- include "metallb.checkLabel" (dict "path" $path "key" $key "values" (list $value)) }}
{{- end }}
{{- range .matchExpressions }}
{{- if not (has .operator (list "In" "NotIn" "Exists" "DoesNotExist")) }}
{{- fail (printf "%s: %q is not a label selector operator; use In, NotIn, Exists or DoesNotExist" $path .operator) }}
{{- else if eq (hasSuffix "In" .operator) (empty .values) }}
{{- fail (printf "%s: key %q: operator %s %s values" $path .key .operator (ternary "needs" "takes no" (empty .values))) }}
{{- end }}
{{- include "metallb.checkLabel" (dict "path" $path "key" .key "values" .values) }}
{{- include "metallb.checkUnique" (dict "path" $path "items" .values) }}
{{- end }}
{{- include "metallb.checkUnique" (dict "path" $path "items" .matchExpressions) }}
{{- end }}
{{- include "metallb.checkUnique" (dict "path" .path "items" .selectors) }}
{{- end }}
