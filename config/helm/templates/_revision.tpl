{{- /* SPDX-License-Identifier: Apache-2.0 */ -}}
{{- /*
The annotation metallb.io/revision-pools, with which the webhook denies the updates of values that move addresses between pools.
Each object has all ranges if they fit into 2 KiB. Otherwise, the release would grow quadratically, so an object has only
the ranges that its own update can depend on.
*/ -}}

{{- /*
Takes the dictionary of metallb.addRange. Prints JSON with lists of POOL=RANGE: `all` has all ranges of the values, unless they are
too long; `own` has each pool's ranges; `adjacent` has the ranges beside those, which receive the addresses if the pool shrinks.
*/ -}}
{{- define "metallb.revisionRanges" -}}
{{- $all := list }}{{ $size := 0 }}{{ $own := dict }}{{ $adjacent := dict }}{{ $previous := dict }}
{{- range . }}
{{- if not .live }}
{{- $entry := print .pool "=" (regexReplaceAll "[^0-9a-fA-F:./-]" .text "") }}
{{- $size = add $size (len $entry) 1 }}
{{- $all = le $size 2048 | ternary (append $all $entry) list }}
{{- $_ := set $own .pool (append (dig .pool list $own) $entry) }}
{{- if and $previous (ne ($previous.pool | default "") .pool) }}
{{- $_ := set $adjacent .pool (append (dig .pool list $adjacent) $previous.entry) }}
{{- $_ := set $adjacent $previous.pool (append (dig $previous.pool list $adjacent) $entry) }}
{{- end }}
{{- $previous = dict "pool" .pool "entry" $entry }}
{{- end }}
{{- end }}
{{- toJson (dict "all" $all "own" $own "adjacent" $adjacent) }}
{{- end }}

{{- /* The annotation of the object with .kind, .name and .spec. .ranges is the result of metallb.revisionRanges. */ -}}
{{- define "metallb.revisionPools" -}}
{{- $entries := .ranges.all }}
{{- if not $entries }}
{{- if eq .kind "IPAddressPool" }}{{ $entries = dig .name list .ranges.adjacent }}{{ end }}
{{- range .spec.ipAddressPools }}{{ $entries = concat $entries (dig . list $.ranges.own) | default list }}{{ end }}
{{- end }}
{{- regexFind "^.* " (print (sortAlpha $entries | join " ") " " | trunc 2048) | trim }}
{{- end }}
