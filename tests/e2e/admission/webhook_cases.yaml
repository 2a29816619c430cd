# One case per admission rule: a manifest that must be rejected, and a valid counterpart that must be accepted.
# A unit test of admission and the test of "kubectl-metallb validate" run all cases. test_webhook_rules.py runs
# a sample on a cluster.
#
#   id       the object's name, unless badMeta or goodMeta overrides it
#   bad      spec of the invalid object         good     spec of the valid object
#   message  part of the error message          schema   rejected by the CRD schema; message is the field
#   given    objects to create first            old      previous spec; bad and good are updates of it
#   delete   deletion is denied while the `given` objects exist, and allowed without them
#   badMeta, goodMeta  additional metadata      version  API version, if not the default
#   dryRun   apply both with --dry-run=server

# ---- IPAddressPool: syntax ----

- id: pool-no-spec
  kind: IPAddressPool
  bad: null
  good: {addresses: [192.0.2.0/24]}
  message: 'spec'
  schema: true
- id: pool-no-addresses
  kind: IPAddressPool
  bad: {autoAssign: true}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.addresses'
  schema: true
- id: pool-addresses-empty
  kind: IPAddressPool
  bad: {addresses: []}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.addresses: the pool has no addresses'
- id: pool-addresses-text
  kind: IPAddressPool
  bad: {addresses: 192.0.2.0/24}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.addresses'
  schema: true
- id: pool-addresses-number
  kind: IPAddressPool
  bad: {addresses: [5]}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.addresses[0]'
  schema: true
- id: pool-mask-too-long
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/33]}
  good: {addresses: [192.0.2.0/24]}
  message: 'is neither a CIDR nor an IP range'
- id: pool-mask-too-long-6
  kind: IPAddressPool
  bad: {addresses: [fc00::/129]}
  good: {addresses: [192.0.2.0/24]}
  message: 'is neither a CIDR nor an IP range'
- id: pool-no-mask
  kind: IPAddressPool
  bad: {addresses: [192.0.2.1]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has no prefix length'
- id: pool-no-mask-6
  kind: IPAddressPool
  bad: {addresses: [fc00::1]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has no prefix length'
- id: pool-word
  kind: IPAddressPool
  bad: {addresses: [ten]}
  good: {addresses: [192.0.2.0/24]}
  message: 'is neither a CIDR nor an IP range'
- id: pool-empty-text
  kind: IPAddressPool
  bad: {addresses: [""]}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.addresses'
- id: pool-leading-zero
  kind: IPAddressPool
  bad: {addresses: [192.0.2.01/32]}
  good: {addresses: [192.0.2.0/24]}
  message: 'is neither a CIDR nor an IP range'
- id: pool-three-octets
  kind: IPAddressPool
  bad: {addresses: [192.0.2/24]}
  good: {addresses: [192.0.2.0/24]}
  message: 'is neither a CIDR nor an IP range'
- id: pool-negative-mask
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/-1]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has an invalid start IP'
- id: pool-invisible-character
  kind: IPAddressPool
  bad: {addresses: ["192.0.2.1\u200b-192.0.2.9"]}
  good: {addresses: ["192.0.2.1\u00a0-\u00a0192.0.2.9"]}
  message: 'u200b-192.0.2.9" has an invalid start IP'
- id: pool-netmask
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/255.255.255.0]}
  good: {addresses: [192.0.2.0/24]}
  message: 'is neither a CIDR nor an IP range'
- id: pool-range-backwards
  kind: IPAddressPool
  bad: {addresses: [192.0.2.9-192.0.2.1]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has a start IP greater than its end IP'
- id: pool-range-backwards-6
  kind: IPAddressPool
  bad: {addresses: ["fc00::9-fc00::1"]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has a start IP greater than its end IP'
- id: pool-range-bad-start
  kind: IPAddressPool
  bad: {addresses: [x-192.0.2.1]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has an invalid start IP'
- id: pool-range-bad-end
  kind: IPAddressPool
  bad: {addresses: [192.0.2.1-y]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has an invalid end IP'
- id: pool-range-no-end
  kind: IPAddressPool
  bad: {addresses: ["192.0.2.1-"]}
  good: {addresses: [192.0.2.0/24]}
  message: 'has an invalid end IP'
- id: pool-range-mixed
  kind: IPAddressPool
  bad: {addresses: ["192.0.2.1-fc00::1"]}
  good: {addresses: [192.0.2.0/24]}
  message: 'mixes IPv4 and IPv6'
- id: pool-mapped
  kind: IPAddressPool
  bad: {addresses: ["::ffff:192.0.2.0/120"]}
  good: {addresses: [192.0.2.0/24]}
  message: 'is an IPv4-mapped prefix'
- id: pool-second-entry
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24, nonsense]}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.addresses[1]'
- id: pool-auto-assign-text
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], autoAssign: "yes"}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.autoAssign'
  schema: true
- id: pool-avoid-buggy-number
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], avoidBuggyIPs: 1}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.avoidBuggyIPs'
  schema: true
- id: pool-avoid-addresses
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], avoidAddresses: [nonsense]}
  good: {addresses: [192.0.2.0/24], avoidAddresses: [192.0.2.7/32]}
  message: 'spec.avoidAddresses[0]'
- id: pool-return-gateway
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/25], returnGateways: [192.0.2.1]}
  good: {addresses: [192.0.2.0/25], returnGateways: [192.0.2.254]}
  message: 'spec.returnGateways[0]'
- id: pool-avoid-addresses-text
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], avoidAddresses: 192.0.2.7/32}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.avoidAddresses'
  schema: true

# ---- IPAddressPool: overlaps ----

- id: pool-twice
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24, 192.0.2.0/24]}
  good: {addresses: [192.0.2.0/24]}
  message: 'overlaps "192.0.2.0/24" of this pool'
- id: pool-inside-itself
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24, 192.0.2.128/25]}
  good: {addresses: [192.0.2.0/25, 192.0.2.128/25]}
  message: 'of this pool'
- id: pool-range-in-itself
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/25, 192.0.2.100-192.0.2.200]}
  good: {addresses: [192.0.2.0/25, 192.0.2.128-192.0.2.200]}
  message: 'of this pool'
- id: pool-overlap-same
  kind: IPAddressPool
  bad: {addresses: [198.51.100.0/25]}
  good: {addresses: [198.51.100.128/25]}
  message: 'of IPAddressPool older'
  given: [{kind: IPAddressPool, name: older, spec: {addresses: [198.51.100.0/25, "fc00:1::/112"]}}]
- id: pool-overlap-around
  kind: IPAddressPool
  bad: {addresses: [198.51.100.0/24]}
  good: {addresses: [198.51.100.128/25]}
  message: 'of IPAddressPool older'
  given: [{kind: IPAddressPool, name: older, spec: {addresses: [198.51.100.0/25, "fc00:1::/112"]}}]
- id: pool-overlap-inside
  kind: IPAddressPool
  bad: {addresses: [198.51.100.64/28]}
  good: {addresses: [198.51.100.128/25]}
  message: 'of IPAddressPool older'
  given: [{kind: IPAddressPool, name: older, spec: {addresses: [198.51.100.0/25, "fc00:1::/112"]}}]
- id: pool-overlap-range
  kind: IPAddressPool
  bad: {addresses: [198.51.100.127-198.51.100.130]}
  good: {addresses: [198.51.100.128/25]}
  message: 'of IPAddressPool older'
  given: [{kind: IPAddressPool, name: older, spec: {addresses: [198.51.100.0/25, "fc00:1::/112"]}}]
- id: pool-overlap-one
  kind: IPAddressPool
  bad: {addresses: [198.51.100.0/32]}
  good: {addresses: [198.51.100.128/25]}
  message: 'of IPAddressPool older'
  given: [{kind: IPAddressPool, name: older, spec: {addresses: [198.51.100.0/25, "fc00:1::/112"]}}]
- id: pool-overlap-v6
  kind: IPAddressPool
  bad: {addresses: ["fc00:1::8-fc00:1::9"]}
  good: {addresses: [198.51.100.128/25]}
  message: 'of IPAddressPool older'
  given: [{kind: IPAddressPool, name: older, spec: {addresses: [198.51.100.0/25, "fc00:1::/112"]}}]

# ---- IPAddressPool: serviceAllocation ----

- id: pool-for-list
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: [1]}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {}}
  message: 'spec.serviceAllocation'
  schema: true
- id: pool-for-priority-text
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {priority: high}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {priority: 5}}
  message: 'spec.serviceAllocation.priority'
  schema: true
- id: pool-for-namespace-twice
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaces: [a, b, a]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaces: [a, b]}}
  message: '"a" is listed twice'
- id: pool-for-namespaces-text
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaces: a}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaces: [a]}}
  message: 'spec.serviceAllocation.namespaces'
  schema: true
- id: pool-for-namespace-selector-twice
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}}
  message: 'the same selector is listed twice'
- id: pool-for-service-selector-twice
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {b: a}}]}}
  message: 'the same selector is listed twice'
- id: pool-for-operator-unknown
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: Near, values: [b]}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}}
  message: 'spec.serviceAllocation.namespaceSelectors[0]'
- id: pool-for-in-without-values
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: In}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}}
  message: 'spec.serviceAllocation.namespaceSelectors[0]'
- id: pool-for-not-in-without-values
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: NotIn, values: []}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: NotIn, values: [b]}]}]}}
  message: 'spec.serviceAllocation.namespaceSelectors[0]'
- id: pool-for-exists-with-values
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: Exists, values: [b]}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: Exists}]}]}}
  message: 'spec.serviceAllocation.namespaceSelectors[0]'
- id: pool-for-value-twice
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: In, values: [b, b]}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}}
  message: 'value "b" occurs twice'
- id: pool-for-expression-twice
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: In, values: [b, c]}, {key: a, operator: In, values: [c, b]}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}}
  message: 'the selector has the same expression twice'
- id: pool-for-label-key
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {serviceSelectors: [{matchLabels: {"a b": c}}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {serviceSelectors: [{matchLabels: {example.com/a-b: c}}]}}
  message: 'spec.serviceAllocation.serviceSelectors[0]'
- id: pool-for-label-value
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {serviceSelectors: [{matchLabels: {a: "b c"}}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {serviceSelectors: [{matchLabels: {a: b-c}}]}}
  message: 'spec.serviceAllocation.serviceSelectors[0]'
- id: pool-for-no-key
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{operator: Exists}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: Exists}]}]}}
  message: 'spec.serviceAllocation.namespaceSelectors[0].matchExpressions[0].key'
  schema: true
- id: pool-for-no-operator
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a}]}]}}
  good: {addresses: [192.0.2.0/24], serviceAllocation: {namespaceSelectors: [{matchExpressions: [{key: a, operator: Exists}]}]}}
  message: 'spec.serviceAllocation.namespaceSelectors[0].matchExpressions[0].operator'
  schema: true

# ---- IPAddressPool: consistency with advertisements ----

- id: pool-narrower
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/26]}
  good: {addresses: [192.0.2.0/24]}
  message: 'would break BGPAdvertisement metallb-system/adv: spec.aggregationLength'
  given: [{kind: BGPAdvertisement, name: adv, spec: {aggregationLength: 24}}]
- id: pool-narrower-6
  kind: IPAddressPool
  bad: {addresses: ["fc00:2::/120"]}
  good: {addresses: ["fc00:2::/64"]}
  message: 'would break BGPAdvertisement metallb-system/adv: spec.aggregationLengthV6'
  given: [{kind: BGPAdvertisement, name: adv, spec: {aggregationLengthV6: 64}}]
- id: pool-narrower-range
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0-192.0.2.7]}
  good: {addresses: [192.0.2.0-192.0.2.255]}
  message: 'spec.aggregationLength'
  given: [{kind: BGPAdvertisement, name: adv, spec: {aggregationLength: 24}}]
- id: pool-two-preferences
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24]}
  good: {addresses: [192.0.2.0/24]}
  message: 'spec.localPref'
  given: [{kind: BGPAdvertisement, name: first, spec: {localPref: 100, ipAddressPoolSelectors: [{matchLabels: {zone: a}}]}}, {kind: BGPAdvertisement, name: second, spec: {localPref: 200, ipAddressPoolSelectors: [{matchExpressions: [{key: zone, operator: In, values: [a]}]}]}}]
  badMeta: {labels: {zone: a}}
  goodMeta: {labels: {zone: b}}
- id: pool-echo-6
  kind: IPAddressPool
  bad: {addresses: ["fc00:3::/112"]}
  good: {addresses: [192.0.2.0/24]}
  message: 'would break BGPPeer metallb-system/router: spec.bfdProfile'
  given: [{kind: BFDProfile, name: echo, spec: {echoMode: true}}, {kind: BGPPeer, name: router, spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, bfdProfile: echo}}, {kind: BGPAdvertisement, name: adv, spec: {}}]
- id: pool-elsewhere
  kind: IPAddressPool
  bad: {addresses: [192.0.2.0/24]}
  good: {addresses: [192.0.2.0/24]}
  message: 'must be created in the namespace metallb-system'
  badMeta: {namespace: default}
- id: pool-update-overlap
  kind: IPAddressPool
  bad: {addresses: [198.51.100.0/24]}
  good: {addresses: [192.0.2.0/24]}
  message: 'of IPAddressPool older'
  old: {addresses: [192.0.2.0/25]}
  given: [{kind: IPAddressPool, name: older, spec: {addresses: [198.51.100.0/25, "fc00:1::/112"]}}]
- id: pool-update-empty
  kind: IPAddressPool
  bad: {addresses: []}
  good: {addresses: [192.0.2.0/24]}
  message: 'the pool has no addresses'
  old: {addresses: [192.0.2.0/25]}

# ---- L2Advertisement ----

- id: l2-pool-twice
  kind: L2Advertisement
  bad: {ipAddressPools: [a, a]}
  good: {ipAddressPools: [a, b]}
  message: 'spec.ipAddressPools: "a" is listed twice'
- id: l2-pools-text
  kind: L2Advertisement
  bad: {ipAddressPools: a}
  good: {ipAddressPools: [a]}
  message: 'spec.ipAddressPools'
  schema: true
- id: l2-pool-selector-twice
  kind: L2Advertisement
  bad: {ipAddressPoolSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}
  good: {ipAddressPoolSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}
  message: 'spec.ipAddressPoolSelectors: the same selector is listed twice'
- id: l2-pool-selector-operator
  kind: L2Advertisement
  bad: {ipAddressPoolSelectors: [{matchExpressions: [{key: a, operator: Gt, values: ["1"]}]}]}
  good: {ipAddressPoolSelectors: [{matchExpressions: [{key: a, operator: NotIn, values: ["1"]}]}]}
  message: 'spec.ipAddressPoolSelectors[0]'
- id: l2-node-selector-twice
  kind: L2Advertisement
  bad: {nodeSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}
  good: {nodeSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}
  message: 'spec.nodeSelectors: the same selector is listed twice'
- id: l2-node-selector-operator
  kind: L2Advertisement
  bad: {nodeSelectors: [{matchExpressions: [{key: a, operator: Gt, values: ["1"]}]}]}
  good: {nodeSelectors: [{matchExpressions: [{key: a, operator: NotIn, values: ["1"]}]}]}
  message: 'spec.nodeSelectors[0]'
- id: l2-service-selector-twice
  kind: L2Advertisement
  bad: {serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}
  good: {serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}
  message: 'spec.serviceSelectors: the same selector is listed twice'
- id: l2-service-selector-operator
  kind: L2Advertisement
  bad: {serviceSelectors: [{matchExpressions: [{key: a, operator: Gt, values: ["1"]}]}]}
  good: {serviceSelectors: [{matchExpressions: [{key: a, operator: NotIn, values: ["1"]}]}]}
  message: 'spec.serviceSelectors[0]'
- id: l2-node-value-twice
  kind: L2Advertisement
  bad: {nodeSelectors: [{matchExpressions: [{key: a, operator: In, values: [b, b]}]}]}
  good: {nodeSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}
  message: 'value "b" occurs twice'
- id: l2-node-expression-twice
  kind: L2Advertisement
  bad: {nodeSelectors: [{matchExpressions: [{key: a, operator: Exists}, {key: a, operator: Exists}]}]}
  good: {nodeSelectors: [{matchExpressions: [{key: a, operator: Exists}]}]}
  message: 'the selector has the same expression twice'
- id: l2-node-exists-values
  kind: L2Advertisement
  bad: {nodeSelectors: [{matchExpressions: [{key: a, operator: DoesNotExist, values: [b]}]}]}
  good: {nodeSelectors: [{matchExpressions: [{key: a, operator: DoesNotExist}]}]}
  message: 'spec.nodeSelectors[0]'
- id: l2-node-label-key
  kind: L2Advertisement
  bad: {nodeSelectors: [{matchLabels: {"-a": b}}]}
  good: {nodeSelectors: [{matchLabels: {a: b}}]}
  message: 'spec.nodeSelectors[0]'
- id: l2-weight-0
  kind: L2Advertisement
  bad: {preferredNodeSelectors: [{weight: 0, preference: {}}]}
  good: {preferredNodeSelectors: [{weight: 50, preference: {matchLabels: {a: b}}}]}
  message: 'spec.preferredNodeSelectors[0].weight'
  schema: true
- id: l2-weight-101
  kind: L2Advertisement
  bad: {preferredNodeSelectors: [{weight: 101, preference: {}}]}
  good: {preferredNodeSelectors: [{weight: 50, preference: {matchLabels: {a: b}}}]}
  message: 'spec.preferredNodeSelectors[0].weight'
  schema: true
- id: l2-weight-missing
  kind: L2Advertisement
  bad: {preferredNodeSelectors: [{preference: {}}]}
  good: {preferredNodeSelectors: [{weight: 50, preference: {matchLabels: {a: b}}}]}
  message: 'spec.preferredNodeSelectors[0].weight'
  schema: true
- id: l2-weight-text
  kind: L2Advertisement
  bad: {preferredNodeSelectors: [{weight: heavy, preference: {}}]}
  good: {preferredNodeSelectors: [{weight: 50, preference: {matchLabels: {a: b}}}]}
  message: 'spec.preferredNodeSelectors[0].weight'
  schema: true
- id: l2-preference-missing
  kind: L2Advertisement
  bad: {preferredNodeSelectors: [{weight: 5}]}
  good: {preferredNodeSelectors: [{weight: 50, preference: {matchLabels: {a: b}}}]}
  message: 'spec.preferredNodeSelectors[0].preference'
  schema: true
- id: l2-preference-operator
  kind: L2Advertisement
  bad: {preferredNodeSelectors: [{weight: 5, preference: {matchExpressions: [{key: a, operator: In}]}}]}
  good: {preferredNodeSelectors: [{weight: 50, preference: {matchLabels: {a: b}}}]}
  message: 'spec.preferredNodeSelectors[0]'
- id: l2-interfaces-number
  kind: L2Advertisement
  bad: {interfaces: [5]}
  good: {interfaces: [eth0]}
  message: 'spec.interfaces[0]'
  schema: true
- id: l2-conflict-policy
  kind: L2Advertisement
  bad: {conflictPolicy: Maybe}
  good: {conflictPolicy: Yield}
  message: 'spec.conflictPolicy'
  schema: true
- id: l2-spread-connections
  kind: L2Advertisement
  bad: {spreadConnections: 2}
  good: {spreadConnections: true}
  message: 'spec.spreadConnections'
  schema: true
- id: adv-link-bandwidth
  kind: BGPAdvertisement
  bad: {linkBandwidth: Fast}
  good: {linkBandwidth: ReadyPods}
  message: 'spec.linkBandwidth'
  schema: true
- id: l2-elsewhere
  kind: L2Advertisement
  bad: {}
  good: {}
  message: 'must be created in the namespace metallb-system'
  badMeta: {namespace: default}

# ---- BGPAdvertisement ----

- id: bgp-pool-twice
  kind: BGPAdvertisement
  bad: {ipAddressPools: [a, a]}
  good: {ipAddressPools: [a, b]}
  message: 'spec.ipAddressPools: "a" is listed twice'
- id: bgp-community-twice
  kind: BGPAdvertisement
  bad: {communities: ["1:2", "1:2"]}
  good: {communities: ["1:2", "1:3"]}
  message: 'spec.communities: "1:2" is listed twice'
- id: bgp-peer-twice
  kind: BGPAdvertisement
  bad: {peers: [a, a]}
  good: {peers: [a, b]}
  message: 'spec.peers: "a" is listed twice'
- id: bgp-pool-selector-twice
  kind: BGPAdvertisement
  bad: {ipAddressPoolSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}
  good: {ipAddressPoolSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}
  message: 'spec.ipAddressPoolSelectors: the same selector is listed twice'
- id: bgp-pool-selector-values
  kind: BGPAdvertisement
  bad: {ipAddressPoolSelectors: [{matchExpressions: [{key: a, operator: In}]}]}
  good: {ipAddressPoolSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}
  message: 'spec.ipAddressPoolSelectors[0]'
- id: bgp-node-selector-twice
  kind: BGPAdvertisement
  bad: {nodeSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}
  good: {nodeSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}
  message: 'spec.nodeSelectors: the same selector is listed twice'
- id: bgp-node-selector-values
  kind: BGPAdvertisement
  bad: {nodeSelectors: [{matchExpressions: [{key: a, operator: In}]}]}
  good: {nodeSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}
  message: 'spec.nodeSelectors[0]'
- id: bgp-service-selector-twice
  kind: BGPAdvertisement
  bad: {serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}
  good: {serviceSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: c}}]}
  message: 'spec.serviceSelectors: the same selector is listed twice'
- id: bgp-service-selector-values
  kind: BGPAdvertisement
  bad: {serviceSelectors: [{matchExpressions: [{key: a, operator: In}]}]}
  good: {serviceSelectors: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}
  message: 'spec.serviceSelectors[0]'
- id: bgp-service-aggregated
  kind: BGPAdvertisement
  bad: {serviceSelectors: [{matchLabels: {a: b}}], aggregationLength: 24}
  good: {serviceSelectors: [{matchLabels: {a: b}}], aggregationLength: 32}
  message: 'spec.serviceSelectors: cannot be used with an aggregationLength'
- id: bgp-service-aggregated-6
  kind: BGPAdvertisement
  bad: {serviceSelectors: [{matchLabels: {a: b}}], aggregationLengthV6: 64}
  good: {serviceSelectors: [{matchLabels: {a: b}}], aggregationLengthV6: 128}
  message: 'spec.serviceSelectors: cannot be used with an aggregationLength'
- id: bgp-length-33
  kind: BGPAdvertisement
  bad: {aggregationLength: 33}
  good: {aggregationLength: 32}
  message: 'spec.aggregationLength: 33 is greater than 32'
- id: bgp-length-0
  kind: BGPAdvertisement
  bad: {aggregationLength: 0}
  good: {aggregationLength: 1}
  message: 'spec.aggregationLength'
  schema: true
- id: bgp-length-text
  kind: BGPAdvertisement
  bad: {aggregationLength: "24"}
  good: {aggregationLength: 24}
  message: 'spec.aggregationLength'
  schema: true
- id: bgp-length-6-129
  kind: BGPAdvertisement
  bad: {aggregationLengthV6: 129}
  good: {aggregationLengthV6: 127}
  message: 'spec.aggregationLengthV6: 129 is greater than 128'
- id: bgp-length-6-negative
  kind: BGPAdvertisement
  bad: {aggregationLengthV6: -1}
  good: {aggregationLengthV6: 64}
  message: 'spec.aggregationLengthV6: -1 is less than 1'
- id: bgp-community-letters
  kind: BGPAdvertisement
  bad: {communities: ["1:x"]}
  good: {communities: ["65535:1", "large:4294967295:2:3"]}
  message: 'spec.communities[0]'
- id: bgp-community-too-large
  kind: BGPAdvertisement
  bad: {communities: ["65536:1"]}
  good: {communities: ["65535:1", "large:4294967295:2:3"]}
  message: 'spec.communities[0]'
- id: bgp-community-no-digits
  kind: BGPAdvertisement
  bad: {communities: [":"]}
  good: {communities: ["65535:1", "large:4294967295:2:3"]}
  message: 'spec.communities[0]'
- id: bgp-community-marker
  kind: BGPAdvertisement
  bad: {communities: ["huge:1:2:3"]}
  good: {communities: ["65535:1", "large:4294967295:2:3"]}
  message: 'spec.communities[0]'
- id: bgp-community-large-too-large
  kind: BGPAdvertisement
  bad: {communities: ["large:1:2:4294967296"]}
  good: {communities: ["65535:1", "large:4294967295:2:3"]}
  message: 'spec.communities[0]'
- id: bgp-community-four-numbers
  kind: BGPAdvertisement
  bad: {communities: ["1:2:3:4"]}
  good: {communities: ["65535:1", "large:4294967295:2:3"]}
  message: 'spec.communities[0]'
- id: bgp-community-sign
  kind: BGPAdvertisement
  bad: {communities: ["1:-2"]}
  good: {communities: ["65535:1", "large:4294967295:2:3"]}
  message: 'spec.communities[0]'
- id: bgp-wider
  kind: BGPAdvertisement
  bad: {aggregationLength: 24}
  good: {aggregationLength: 26}
  message: 'spec.aggregationLength: 24 is wider than "198.51.100.0/26" of IPAddressPool small'
  given: [{kind: IPAddressPool, name: small, spec: {addresses: [198.51.100.0/26, "fc00:4::/120"]}}]
- id: bgp-wider-named
  kind: BGPAdvertisement
  bad: {ipAddressPools: [small], aggregationLength: 25}
  good: {ipAddressPools: [large], aggregationLength: 25}
  message: 'of IPAddressPool small'
  given: [{kind: IPAddressPool, name: small, spec: {addresses: [198.51.100.0/26, "fc00:4::/120"]}}]
- id: bgp-wider-6
  kind: BGPAdvertisement
  bad: {aggregationLengthV6: 64}
  good: {aggregationLengthV6: 120}
  message: 'spec.aggregationLengthV6: 64 is wider than "fc00:4::/120" of IPAddressPool small'
  given: [{kind: IPAddressPool, name: small, spec: {addresses: [198.51.100.0/26, "fc00:4::/120"]}}]
- id: bgp-preference
  kind: BGPAdvertisement
  bad: {localPref: 200}
  good: {localPref: 100, communities: ["1:2"]}
  message: 'spec.localPref: 200 conflicts with 100 in BGPAdvertisement adv'
  given: [{kind: IPAddressPool, name: some, spec: {addresses: [198.51.100.0/24]}}, {kind: BGPAdvertisement, name: adv, spec: {localPref: 100}}]
- id: bgp-preference-named
  kind: BGPAdvertisement
  bad: {localPref: 200, ipAddressPools: [some], peers: [router]}
  good: {localPref: 200, ipAddressPools: [other], peers: [router]}
  message: 'conflicts with 100 in BGPAdvertisement adv'
  given: [{kind: IPAddressPool, name: some, spec: {addresses: [198.51.100.0/24]}}, {kind: BGPAdvertisement, name: adv, spec: {localPref: 100}}]
- id: bgp-preference-text
  kind: BGPAdvertisement
  bad: {localPref: high}
  good: {localPref: 7}
  message: 'spec.localPref'
  schema: true
- id: bgp-communities-text
  kind: BGPAdvertisement
  bad: {communities: "1:2"}
  good: {communities: ["1:2"]}
  message: 'spec.communities'
  schema: true
- id: bgp-echo-6
  kind: BGPAdvertisement
  bad: {}
  good: {ipAddressPools: [other]}
  message: 'would break BGPPeer metallb-system/router: spec.bfdProfile'
  given: [{kind: BFDProfile, name: echo, spec: {echoMode: true}}, {kind: BGPPeer, name: router, spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, bfdProfile: echo}}, {kind: IPAddressPool, name: six, spec: {addresses: ["fc00:5::/112"]}}]
- id: bgp-elsewhere
  kind: BGPAdvertisement
  bad: {}
  good: {}
  message: 'must be created in the namespace metallb-system'
  badMeta: {namespace: default}
- id: bgp-update-wider
  kind: BGPAdvertisement
  bad: {aggregationLength: 24}
  good: {aggregationLength: 27}
  message: 'of IPAddressPool small'
  old: {aggregationLength: 30}
  given: [{kind: IPAddressPool, name: small, spec: {addresses: [198.51.100.0/26, "fc00:4::/120"]}}]

# ---- BGPPeer ----

- id: peer-my-asn-missing
  kind: BGPPeer
  bad: {peerASN: 64513, peerAddress: 192.0.2.1}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.myASN'
  schema: true
- id: peer-my-asn-0
  kind: BGPPeer
  bad: {myASN: 0, peerASN: 64513, peerAddress: 192.0.2.1}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.myASN: must not be 0'
- id: peer-my-asn-large
  kind: BGPPeer
  bad: {myASN: 4294967296, peerASN: 64513, peerAddress: 192.0.2.1}
  good: {myASN: 4294967295, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.myASN'
  schema: true
- id: peer-my-asn-negative
  kind: BGPPeer
  bad: {myASN: -1, peerASN: 64513, peerAddress: 192.0.2.1}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.myASN'
  schema: true
- id: peer-my-asn-twice
  kind: BGPPeer
  bad: {myASN: 64512, myASNFrom: {nodeLabel: asn}, peerASN: 64513, peerAddress: 192.0.2.1}
  good: {myASNFrom: {nodeLabel: asn}, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.myASNFrom: cannot be used with spec.myASN'
- id: peer-gateway-family
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddressFrom: {defaultGateway: ipv6}}
  good: {myASN: 64512, peerASN: 64513, peerAddressFrom: {defaultGateway: IPv6}, interface: eth0}
  message: 'spec.peerAddressFrom.defaultGateway'
  schema: true
- id: peer-peer-asn-missing
  kind: BGPPeer
  bad: {myASN: 64512, peerAddress: 192.0.2.1}
  good: {myASN: 64512, dynamicASN: external, peerAddress: 192.0.2.1}
  message: 'spec.peerASN: peerASN or dynamicASN is required'
- id: peer-peer-asn-large
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 4294967296, peerAddress: 192.0.2.1}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.peerASN'
  schema: true
- id: peer-both-asn
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, dynamicASN: external}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.dynamicASN: peerASN and dynamicASN are mutually exclusive'
- id: peer-dynamic-asn
  kind: BGPPeer
  bad: {myASN: 64512, dynamicASN: any, peerAddress: 192.0.2.1}
  good: {myASN: 64512, dynamicASN: internal, peerAddress: 192.0.2.1}
  message: 'spec.dynamicASN'
  schema: true
- id: peer-local-asn-0
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, localASN: 0}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, localASN: 1}
  message: 'spec.localASN'
  schema: true
- id: peer-internal-multi-hop
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64512, peerAddress: 192.0.2.1, ebgpMultiHop: true}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, ebgpMultiHop: true}
  message: 'spec.ebgpMultiHop: cannot be used with iBGP (peerASN equals myASN)'
- id: peer-no-address
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513}
  good: {myASN: 64512, peerASN: 64513, interface: eth0}
  message: 'peerAddress or interface is required'
- id: peer-both-addresses
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, interface: eth0}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.interface: peerAddress and interface are mutually exclusive'
- id: peer-address-name
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: router.example}
  good: {myASN: 64512, peerASN: 64513, peerAddress: "fc00::1"}
  message: 'spec.peerAddress'
- id: peer-address-prefix
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1/32}
  good: {myASN: 64512, peerASN: 64513, peerAddress: "fc00::1"}
  message: 'spec.peerAddress'
- id: peer-address-octets
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.256}
  good: {myASN: 64512, peerASN: 64513, peerAddress: "fc00::1"}
  message: 'spec.peerAddress'
- id: peer-address-zone
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: "fe80::1%eth0"}
  good: {myASN: 64512, peerASN: 64513, peerAddress: "fc00::1"}
  message: 'spec.peerAddress'
- id: peer-source-address
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, sourceAddress: here}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, sourceAddress: 192.0.2.9}
  message: 'spec.sourceAddress'
- id: peer-router-id
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, routerID: me}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, routerID: 192.0.2.9}
  message: 'spec.routerID'
- id: peer-router-id-6
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, routerID: "fc00::1"}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, routerID: 10.0.0.1}
  message: 'spec.routerID: must be an IPv4 address'
- id: peer-hold-1s
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 1s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 0s}
  message: 'spec.holdTime: must be 0s or at least 3s'
- id: peer-hold-2s
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 2s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 3s}
  message: 'spec.holdTime: must be 0s or at least 3s'
- id: peer-hold-below-3s
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 2999ms}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 3s}
  message: 'spec.holdTime: must be 0s or at least 3s'
- id: peer-hold-negative
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: -90s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 90s}
  message: 'spec.holdTime: must be 0s or at least 3s'
- id: peer-hold-long
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 65536s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 65535s}
  message: 'spec.holdTime: must be at most 65535s'
- id: peer-hold-word
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: ninety}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 1m30s}
  message: 'spec.holdTime'
- id: peer-hold-no-unit
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: "90"}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 90s}
  message: 'spec.holdTime'
- id: peer-keepalive-long
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 30s, keepaliveTime: 31s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 30s, keepaliveTime: 30s}
  message: 'spec.keepaliveTime: exceeds the hold time'
- id: peer-keepalive-without-hold
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 0s, keepaliveTime: 1s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 0s, keepaliveTime: 0s}
  message: 'spec.keepaliveTime: exceeds the hold time'
- id: peer-keepalive-word
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, keepaliveTime: often}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, keepaliveTime: 10s}
  message: 'spec.keepaliveTime'
- id: peer-connect-short
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, connectTime: 500ms}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, connectTime: 5s}
  message: 'spec.connectTime: must be a whole number of seconds from 1s to 65535s'
- id: peer-connect-fraction
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, connectTime: 1500ms}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, connectTime: 5s}
  message: 'spec.connectTime: must be a whole number of seconds from 1s to 65535s'
- id: peer-connect-long
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, connectTime: 65536s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, connectTime: 5s}
  message: 'spec.connectTime: must be a whole number of seconds from 1s to 65535s'
- id: peer-port-0
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, peerPort: 0}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, peerPort: 1}
  message: 'spec.peerPort'
  schema: true
- id: peer-port-large
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, peerPort: 16385}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, peerPort: 16384}
  message: 'spec.peerPort'
  schema: true
- id: peer-port-text
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, peerPort: bgp}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, peerPort: 179}
  message: 'spec.peerPort'
  schema: true
- id: peer-multi-hop-text
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, ebgpMultiHop: "yes"}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, ebgpMultiHop: true}
  message: 'spec.ebgpMultiHop'
  schema: true
- id: peer-node-selector-twice
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchLabels: {a: b}}, {matchLabels: {a: b}}]}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchLabels: {a: b}}]}
  message: 'spec.nodeSelectors: the same selector is listed twice'
- id: peer-node-value-twice
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchExpressions: [{key: a, operator: In, values: [b, b]}]}]}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchExpressions: [{key: a, operator: In, values: [b, c]}]}]}
  message: 'value "b" occurs twice'
- id: peer-node-expression-twice
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchExpressions: [{key: a, operator: Exists}, {key: a, operator: Exists}]}]}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchExpressions: [{key: a, operator: Exists}]}]}
  message: 'the selector has the same expression twice'
- id: peer-node-operator
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchExpressions: [{key: a, operator: Lt, values: ["5"]}]}]}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchExpressions: [{key: a, operator: In, values: ["5"]}]}]}
  message: 'spec.nodeSelectors[0]'
- id: peer-node-selectors-text
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: all}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: []}
  message: 'spec.nodeSelectors'
  schema: true
- id: peer-two-passwords
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, password: one, passwordSecret: {name: two}}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, password: one}
  message: 'spec.passwordSecret: password and passwordSecret are mutually exclusive'
- id: peer-secret-name
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, passwordSecret: {name: metallb-system/tor}}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.passwordSecret.name: "metallb-system/tor" is not a valid Secret name'
- id: peer-interface-length
  kind: BGPPeer
  bad:
    {myASN: 64512, peerASN: 64513,
     interface: &128-bytes nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn}
  good:
    {myASN: 64512, peerASN: 64513,
     interface: &127-bytes nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn}
  message: 'spec.interface: "nnnnnnnnnnnnnnnn..." is longer than 127 bytes'
- id: peer-vrf-length
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, vrf: *128-bytes}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, vrf: *127-bytes}
  message: 'spec.vrf: "n'
- id: peer-secret-namespace-length
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, passwordSecret: {namespace: *128-bytes}}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, passwordSecret: {namespace: *127-bytes}}
  message: 'spec.passwordSecret.namespace: "n'
- id: l2-interface-length
  kind: L2Advertisement
  bad: {interfaces: [eth0, *128-bytes]}
  good: {interfaces: [eth0, *127-bytes]}
  message: 'spec.interfaces: "n'
- id: peer-echo-6
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, bfdProfile: echo}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, bfdProfile: plain}
  message: 'spec.bfdProfile: BFDProfile echo has echoMode'
  given: [{kind: BFDProfile, name: echo, spec: {echoMode: true}}, {kind: BFDProfile, name: plain, spec: {}}, {kind: IPAddressPool, name: six, spec: {addresses: ["fc00:5::/112"]}}, {kind: BGPAdvertisement, name: adv, spec: {}}]
- id: peer-duplicate
  kind: BGPPeer
  bad: {myASN: 64599, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 9s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, sourceAddress: 192.0.2.21}
  message: 'BGPPeer router defines the same session'
  given: [{kind: BGPPeer, name: router, spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}}]
- id: peer-duplicate-gateway
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddressFrom: {defaultGateway: IPv4}}
  good: {myASN: 64512, peerASN: 64513, peerAddressFrom: {defaultGateway: IPv6}}
  message: 'BGPPeer router defines the same session'
  given: [{kind: BGPPeer, name: router, spec: {myASN: 64512, peerASN: 64513, peerAddressFrom: {defaultGateway: IPv4}}}]
- id: peer-duplicate-racks
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchLabels: {rack: "2"}}]}
  message: 'BGPPeer router defines the same session'
  given: [{kind: BGPPeer, name: router, spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, nodeSelectors: [{matchExpressions: [{key: rack, operator: DoesNotExist}]}]}}]
- id: peer-elsewhere
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'must be created in the namespace metallb-system'
  badMeta: {namespace: default}
- id: peer-graceful-restart-changed
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, enableGracefulRestart: false}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, enableGracefulRestart: true, holdTime: 90s}
  message: 'spec.enableGracefulRestart: cannot be changed'
  old: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, enableGracefulRestart: true}
- id: peer-update-hold
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 1s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 9s}
  message: 'spec.holdTime'
  old: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
- id: peer-old-version-hold
  kind: BGPPeer
  bad: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 1s}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, holdTime: 90s}
  message: 'spec.holdTime: must be 0s or at least 3s'
  version: v1beta1
- id: peer-old-version-asn
  kind: BGPPeer
  bad: {myASN: 64512, peerAddress: 192.0.2.1}
  good: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}
  message: 'spec.peerASN'
  version: v1beta1
  schema: true

# ---- BFDProfile ----

- id: bfd-receive-low
  kind: BFDProfile
  bad: {receiveInterval: 9}
  good: {receiveInterval: 10}
  message: 'spec.receiveInterval'
  schema: true
- id: bfd-receive-high
  kind: BFDProfile
  bad: {receiveInterval: 60001}
  good: {receiveInterval: 60000}
  message: 'spec.receiveInterval'
  schema: true
- id: bfd-transmit-low
  kind: BFDProfile
  bad: {transmitInterval: 9}
  good: {transmitInterval: 10}
  message: 'spec.transmitInterval'
  schema: true
- id: bfd-transmit-high
  kind: BFDProfile
  bad: {transmitInterval: 60001}
  good: {transmitInterval: 60000}
  message: 'spec.transmitInterval'
  schema: true
- id: bfd-multiplier-low
  kind: BFDProfile
  bad: {detectMultiplier: 1}
  good: {detectMultiplier: 2}
  message: 'spec.detectMultiplier'
  schema: true
- id: bfd-multiplier-high
  kind: BFDProfile
  bad: {detectMultiplier: 256}
  good: {detectMultiplier: 255}
  message: 'spec.detectMultiplier'
  schema: true
- id: bfd-echo-low
  kind: BFDProfile
  bad: {echoInterval: 9}
  good: {echoInterval: 10}
  message: 'spec.echoInterval'
  schema: true
- id: bfd-echo-high
  kind: BFDProfile
  bad: {echoInterval: 60001}
  good: {echoInterval: 60000}
  message: 'spec.echoInterval'
  schema: true
- id: bfd-ttl-low
  kind: BFDProfile
  bad: {minimumTtl: 0}
  good: {minimumTtl: 1}
  message: 'spec.minimumTtl'
  schema: true
- id: bfd-ttl-high
  kind: BFDProfile
  bad: {minimumTtl: 255}
  good: {minimumTtl: 254}
  message: 'spec.minimumTtl'
  schema: true
- id: bfd-echo-text
  kind: BFDProfile
  bad: {echoMode: "on"}
  good: {echoMode: true}
  message: 'spec.echoMode'
  schema: true
- id: bfd-passive-number
  kind: BFDProfile
  bad: {passiveMode: 1}
  good: {passiveMode: true}
  message: 'spec.passiveMode'
  schema: true
- id: bfd-elsewhere
  kind: BFDProfile
  bad: {}
  good: {}
  message: 'must be created in the namespace metallb-system'
  badMeta: {namespace: default}
- id: bfd-used
  kind: BFDProfile
  bad: {}
  good: {}
  message: 'used by BGPPeer router'
  given: [{kind: BGPPeer, name: router, spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, bfdProfile: bfd-used}}]
  delete: true
- id: bfd-update-echo
  kind: BFDProfile
  bad: {echoMode: true}
  good: {echoMode: false, detectMultiplier: 5}
  message: 'spec.bfdProfile'
  old: {}
  given: [{kind: BGPPeer, name: router, spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, bfdProfile: bfd-update-echo}}, {kind: IPAddressPool, name: six, spec: {addresses: ["fc00:5::/112"]}}, {kind: BGPAdvertisement, name: adv, spec: {}}]

# ---- Community ----

- id: community-number
  kind: Community
  bad: {communities: [{name: a, value: "1"}]}
  good: {communities: [{name: a, value: "1:2"}]}
  message: 'spec.communities[0]'
- id: community-three
  kind: Community
  bad: {communities: [{name: a, value: "1:2:3"}]}
  good: {communities: [{name: a, value: "1:2"}]}
  message: 'spec.communities[0]'
- id: community-five
  kind: Community
  bad: {communities: [{name: a, value: "1:2:3:4:5"}]}
  good: {communities: [{name: a, value: "1:2"}]}
  message: 'spec.communities[0]'
- id: community-letters
  kind: Community
  bad: {communities: [{name: a, value: "a:b"}]}
  good: {communities: [{name: a, value: "1:2"}]}
  message: 'spec.communities[0]'
- id: community-too-large
  kind: Community
  bad: {communities: [{name: a, value: "65536:1"}]}
  good: {communities: [{name: a, value: "large:1:2:3"}]}
  message: 'spec.communities[0]'
- id: community-empty
  kind: Community
  bad: {communities: [{name: a, value: ""}]}
  good: {communities: [{name: a, value: "1:2"}]}
  message: 'spec.communities'
- id: community-marker
  kind: Community
  bad: {communities: [{name: a, value: "huge:1:2:3"}]}
  good: {communities: [{name: a, value: "1:2"}]}
  message: 'spec.communities[0]'
- id: community-large-letters
  kind: Community
  bad: {communities: [{name: a, value: "large:1:2:x"}]}
  good: {communities: [{name: a, value: "large:1:2:3"}]}
  message: 'spec.communities[0]'
- id: community-large-short
  kind: Community
  bad: {communities: [{name: a, value: "large:1:2"}]}
  good: {communities: [{name: a, value: "large:1:2:3"}]}
  message: 'spec.communities[0]'
- id: community-large-too-large
  kind: Community
  bad: {communities: [{name: a, value: "large:4294967296:1:1"}]}
  good: {communities: [{name: a, value: "large:1:2:3"}]}
  message: 'spec.communities[0]'
- id: community-twice
  kind: Community
  bad: {communities: [{name: a, value: "1:2"}, {name: a, value: "1:3"}]}
  good: {communities: [{name: a, value: "1:2"}, {name: b, value: "1:2"}]}
  message: 'spec.communities[1]: the name "a" is already defined'
- id: community-defined
  kind: Community
  bad: {communities: [{name: vpn, value: "1:2"}]}
  good: {communities: [{name: lan, value: "1:2"}]}
  message: 'the name "vpn" is already defined'
  given: [{kind: Community, name: older, spec: {communities: [{name: vpn, value: "9:9"}]}}]
- id: community-used
  kind: Community
  bad: {communities: [{name: vpn, value: "1:2"}]}
  good: {communities: [{name: vpn, value: "1:2"}]}
  message: 'the alias "vpn" is used by BGPAdvertisement adv'
  given: [{kind: BGPAdvertisement, name: adv, spec: {communities: [vpn]}}]
  delete: true
- id: community-update-used
  kind: Community
  bad: {communities: [{name: lan, value: "1:3"}]}
  good: {communities: [{name: vpn, value: "1:4"}]}
  message: 'the alias "vpn" is used by BGPAdvertisement adv'
  old: {communities: [{name: vpn, value: "1:2"}, {name: lan, value: "1:3"}]}
  given: [{kind: BGPAdvertisement, name: adv, spec: {communities: [vpn]}}]
- id: community-list-text
  kind: Community
  bad: {communities: "1:2"}
  good: {communities: []}
  message: 'spec.communities'
  schema: true
- id: community-value-number
  kind: Community
  bad: {communities: [{name: a, value: 12}]}
  good: {communities: [{name: a, value: "1:2"}]}
  message: 'spec.communities[0].value'
  schema: true
- id: community-elsewhere
  kind: Community
  bad: {}
  good: {}
  message: 'must be created in the namespace metallb-system'
  badMeta: {namespace: default}

# ---- MetalLB: dry runs, because a write would reconfigure the installation ----

- id: metallb-name
  kind: MetalLB
  bad: {}
  good: {}
  message: 'metadata.name: the MetalLB resource must be named metallb'
  badMeta: {name: other}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-backend
  kind: MetalLB
  bad: {bgpBackend: bird}
  good: {bgpBackend: frr-k8s}
  message: 'spec.bgpBackend'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-external
  kind: MetalLB
  bad: {bgpBackend: frr-k8s-external}
  good: {bgpBackend: frr-k8s-external, frrk8sConfig: {namespace: frr}}
  message: 'spec.frrk8sConfig.namespace: is required'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-always-block
  kind: MetalLB
  bad: {frrk8sConfig: {alwaysBlock: [192.0.2.0/24, some]}}
  good: {frrk8sConfig: {alwaysBlock: [192.0.2.0/24]}}
  message: 'spec.frrk8sConfig.alwaysBlock[1]'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-refresh
  kind: MetalLB
  bad: {speakerGratuitousARPInterval: 500ms}
  good: {speakerGratuitousARPInterval: 30s}
  message: 'spec.speakerGratuitousARPInterval: "500ms" is invalid; allowed values: 0, 1s to 24h0m0s'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-heartbeats
  kind: MetalLB
  bad: {speakerConfig: {heartbeatTimeout: 30ms}}
  good: {speakerConfig: {heartbeatTimeout: 5s}}
  message: 'spec.speakerConfig.heartbeatTimeout: "30ms" is invalid; allowed values: 60ms to'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-interfaces
  kind: MetalLB
  bad: {speakerConfig: {excludeInterfaces: ['^wg(']}}
  good: {speakerConfig: {excludeInterfaces: ['^wg.*']}}
  message: 'spec.speakerConfig.excludeInterfaces: "^wg(" is not a regular expression'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-controller-toleration
  kind: MetalLB
  bad: {controllerTolerations: [{key: a, operator: Exists, effect: NoSchedule, tolerationSeconds: 5}]}
  good: {controllerTolerations: [{key: a, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]}
  message: 'spec.controllerTolerations[0].tolerationSeconds: requires effect NoExecute'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-controller-node
  kind: MetalLB
  bad: {controllerConfig: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 0, preference: {matchExpressions: [{key: a, operator: Exists}]}}]}}}}
  good: {controllerConfig: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, preference: {matchExpressions: [{key: a, operator: Exists}]}}]}}}}
  message: 'spec.controllerConfig.affinity.nodeAffinity'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-controller-pod
  kind: MetalLB
  bad: {controllerConfig: {affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 0, podAffinityTerm: {topologyKey: a}}]}}}}
  good: {controllerConfig: {affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {topologyKey: a}}]}}}}
  message: 'spec.controllerConfig.affinity.podAffinity'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-controller-anti
  kind: MetalLB
  bad: {controllerConfig: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 0, podAffinityTerm: {topologyKey: a}}]}}}}
  good: {controllerConfig: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {topologyKey: a}}]}}}}
  message: 'spec.controllerConfig.affinity.podAntiAffinity'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-speaker-toleration
  kind: MetalLB
  bad: {speakerTolerations: [{key: a, operator: Exists, effect: NoSchedule, tolerationSeconds: 5}]}
  good: {speakerTolerations: [{key: a, operator: Exists, effect: NoExecute, tolerationSeconds: 5}]}
  message: 'spec.speakerTolerations[0].tolerationSeconds: requires effect NoExecute'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-speaker-node
  kind: MetalLB
  bad: {speakerConfig: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 101, preference: {matchExpressions: [{key: a, operator: Exists}]}}]}}}}
  good: {speakerConfig: {affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, preference: {matchExpressions: [{key: a, operator: Exists}]}}]}}}}
  message: 'spec.speakerConfig.affinity.nodeAffinity'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-speaker-pod
  kind: MetalLB
  bad: {speakerConfig: {affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 101, podAffinityTerm: {topologyKey: a}}]}}}}
  good: {speakerConfig: {affinity: {podAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: a}}]}}}}
  message: 'spec.speakerConfig.affinity.podAffinity'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-speaker-anti
  kind: MetalLB
  bad: {speakerConfig: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 101, podAffinityTerm: {topologyKey: a}}]}}}}
  good: {speakerConfig: {affinity: {podAntiAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {topologyKey: a}}]}}}}
  message: 'spec.speakerConfig.affinity.podAntiAffinity'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  dryRun: true
- id: metallb-log-level
  kind: MetalLB
  bad: {logLevel: loud}
  good: {logLevel: debug}
  message: 'spec.logLevel'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  schema: true
  dryRun: true
- id: metallb-class
  kind: MetalLB
  bad: {loadBalancerClass: "-x-"}
  good: {loadBalancerClass: example.com/lb}
  message: 'spec.loadBalancerClass'
  badMeta: {name: metallb}
  goodMeta: {name: metallb}
  schema: true
  dryRun: true
- id: metallb-elsewhere
  kind: MetalLB
  bad: {}
  good: {}
  message: 'must be created in the namespace metallb-system'
  badMeta: {name: metallb, namespace: default}
  goodMeta: {name: metallb}
  dryRun: true
