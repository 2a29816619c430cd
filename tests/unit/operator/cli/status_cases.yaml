# Cluster states and the expected output of `kubectl metallb status`. `names` lists substrings of the
# first five lines, with whitespace collapsed, and `all` sets --all. Each case overrides inputs of
# `base`: null removes an input, and a string is the error from reading it. `why` lists all findings about
# Service a/web, in order, as "severity check: message prefix".
base:
  deployments:
    items:
      - metadata: {name: controller, namespace: ns}
        spec:
          replicas: 2
          template: {spec: {containers: [{image: metallb-c, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}
        status: {readyReplicas: 2}
  daemonsets:
    items:
      - &speakers
        metadata: {name: speaker, namespace: ns, annotations: {metallb.io/version: 0.1.0}}
        spec: {template: &speaker {spec: {containers: [{image: metallb-c, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
        status: {desiredNumberScheduled: 2, numberReady: 2}
  pods:
    items:
      - &speaker1
        metadata: {name: speaker-1}
        spec: {nodeName: n1, containers: &speaker-containers [{image: metallb-c, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}
        status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
      - &speaker2
        metadata: {name: speaker-2}
        spec: {nodeName: n2, containers: *speaker-containers}
        status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
  lease:
    spec: {holderIdentity: controller-1_uid_5, leaseDurationSeconds: 15, renewTime: "2026-01-01T00:00:00.000000Z"}
  nodes:
    items:
      - &n1 {metadata: {name: n1}, status: {conditions: [{type: Ready, status: "True"}]}}
      - &n2 {metadata: {name: n2}, status: {conditions: [{type: Ready, status: "True"}]}}
  services:
    items:
      - &web
        metadata: {name: web, namespace: a, uid: u1}
        spec: {type: LoadBalancer, externalTrafficPolicy: Cluster}
        status: {loadBalancer: {ingress: [{ip: 198.51.100.1}]}}
  endpointslices:
    items:
      - &slice
        metadata: {name: web-1, namespace: a, labels: {kubernetes.io/service-name: web}}
        addressType: IPv4
        endpoints: [{addresses: [10.0.0.1], nodeName: n1, conditions: {ready: true}}]
  servicel2statuses:
    items:
      - &by1
        metadata: {name: l2-1, namespace: ns, creationTimestamp: "2025-12-31T23:50:00Z"}
        status: {node: n1, serviceName: web, serviceNamespace: a, interfaces: [{name: eth0}]}
  servicebgpstatuses: {items: []}
  events: {items: []}
  service-events:
    items:
      - &assigned {reason: nodeAssigned, source: {host: n1}, involvedObject: {namespace: a, name: web, uid: u1}, lastTimestamp: "2025-12-31T23:50:00Z",
                   metadata: {namespace: a, annotations: {metallb.io/previous-node: ""}}}
  pools:
    items:
      - &pool
        metadata: {name: p, namespace: ns}
        spec: {addresses: [198.51.100.0/28]}
        status: {assignedIPv4: 1, assignedIPv6: 0, availableIPv4: 15, availableIPv6: 0}
  l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {}}]}
  bgpadvertisements: {items: []}
  bgpsessions: {items: []}
  bgppeers: {items: []}
  configurationstates: {items: []}
  metallbs: {items: [{metadata: {name: metallb}, status: {conditions: [{type: Available, status: "True"}]}}]}

cases:
  - id: healthy
    exit: 0
    why: []
    text: |
      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY  SINCE
      a/web    198.51.100.1  n1            10m

  - id: crd-prunes-the-health-reports
    exit: 2
    facts:
      configurationstate-crd:
        spec: {versions: [{name: v1beta1, schema: {openAPIV3Schema: {properties: {status: {properties: {result: {}}}}}}}]}
    names: ["? cannot see the health of the nodes", "Fix: apply metallb-c-crds.yaml"]
    why: [unknown node-health]
  - id: no-health-reports-and-unreadable-crd
    exit: 2
    facts: {configurationstate-crd: forbidden}
    names: ["? node-health: not checked: forbidden"]
  - id: health-report-and-unreadable-crd
    exit: 0
    facts:
      configurationstate-crd: forbidden
      configurationstates: {items: [{metadata: {name: speaker-n1}, status: {health: {node: n1, state: Up}}}]}

  # The new speaker has only resumed the announcement.
  - id: speakers-upgraded
    exit: 0
    facts:
      pods: &upgraded-pods
        items: [{<<: *speaker1, metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:49:55Z"}}, *speaker2]
    text: |
      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY  SINCE
      a/web    198.51.100.1  n1            at least 10m

  - id: service-created-after-the-upgrade
    exit: 0
    facts:
      pods: *upgraded-pods
      services: {items: [{<<: *web, metadata: {name: web, namespace: a, uid: u1, creationTimestamp: "2025-12-31T23:50:00Z"}}]}
    text: |
      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY  SINCE
      a/web    198.51.100.1  n1            10m

  - id: moved-a-minute-ago
    exit: 0
    facts:
      servicel2statuses: {items: [{<<: *by1, metadata: {name: l2-1, namespace: ns, creationTimestamp: "2025-12-31T23:59:00Z"}}]}
      service-events:
        items:
          - {reason: nodeAssigned, source: {host: n1}, involvedObject: {kind: Service, namespace: a, name: web, uid: u1},
             lastTimestamp: "2025-12-31T23:59:01Z",
             metadata: {namespace: a, annotations: {metallb.io/previous-node: n2, metallb.io/cause: it did not answer for 602 ms}}}
          - {reason: nodeAssigned, source: {host: n1}, involvedObject: {kind: Service, namespace: a, name: web, uid: u1},
             lastTimestamp: "2025-12-31T22:00:00Z",
             metadata: {namespace: a, annotations: {metallb.io/previous-node: n3, metallb.io/cause: both announced it}}}
          - {reason: nodeAssigned, source: {host: n1}, involvedObject: {kind: Service, namespace: a, name: web, uid: u1},
             lastTimestamp: "2025-12-31T23:59:30Z",
             metadata: {namespace: tenant, annotations: {metallb.io/previous-node: n9, metallb.io/cause: forged}}}
    text: |
      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY  SINCE
      a/web    198.51.100.1  n1            59s
               from n2: it did not answer for 602 ms

  - id: long-names
    exit: 0
    facts:
      pools: {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8:1234:5678::/64"]}}]}
      services:
        items:
          - *web
          - metadata: {name: a-name-that-leaves-no-room, namespace: production}
            spec: {type: LoadBalancer}
            status: {loadBalancer: {ingress: [{ip: 198.51.100.2}, {ip: "2001:db8:1234:5678:9abc:def0:1234:5678"}]}}
      endpointslices:
        items:
          - *slice
          - metadata: {name: x, namespace: production, labels: {kubernetes.io/service-name: a-name-that-leaves-no-room}}
            endpoints: [{addresses: [10.0.0.1], conditions: {ready: true}}]
      servicel2statuses:
        items:
          - *by1
          - metadata: {name: l2-2, namespace: ns, creationTimestamp: "2025-12-31T23:59:50Z"}
            status: {node: n2, serviceName: a-name-that-leaves-no-room, serviceNamespace: production}
    text: |
      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY  SINCE
      a/web    198.51.100.1  n1            10m
      production/a-name-that-leaves-no-room
               198.51.100.2,2001:db8:1234:5678:9abc:def0:1234:5678
                             n2            at least 10s

  # BGP: two nodes, one or both of the sessions down
  - id: session-refused
    exit: 1
    facts: &bgp
      servicel2statuses: {items: []}
      l2advertisements: {items: []}
      bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {}}]}
      bgppeers: &peers
        items:
          - {metadata: {name: tor, namespace: ns}, spec: {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1}}
      servicebgpstatuses: &routes
        items:
          - metadata: {name: bgp-1, namespace: ns, creationTimestamp: "2025-12-31T23:50:00Z"}
            status: {node: n1, serviceName: web, serviceNamespace: a, peers: [tor]}
          - metadata: {name: bgp-2, namespace: ns, creationTimestamp: "2025-12-31T23:50:00Z"}
            status: {node: n2, serviceName: web, serviceNamespace: a, peers: [tor]}
      bgpsessions:
        items:
          - metadata: {name: n1-tor-x, namespace: ns}
            status: {node: n1, peer: tor, address: 192.0.2.1, state: Down, lastError: connection refused by 192.0.2.1 port 179}
          - metadata: {name: n2-tor-x, namespace: ns}
            status: {node: n2, peer: tor, address: 192.0.2.1, state: Down, lastError: connection refused by 192.0.2.1 port 179}
    names:
      - "BAD BGPPeer tor: session down on n1, n2: connection refused by 192.0.2.1 port 179"
      - "Fix: compare the BGPPeer"
      - "BAD a/web (198.51.100.1) is not announced: only BGPAdvertisements select it,"
  - id: foreign-session-and-duplicate-peer
    exit: 1
    facts:
      <<: *bgp
      bgpsessions:
        items:
          - metadata: {name: n1-tor-x, namespace: ns}
            status: {node: n1, peer: tor, state: Down, reason: ForeignSession, lastError: another process}
          - metadata: {name: n2-tor-x, namespace: ns}
            status: {node: n2, peer: tor, state: Down, reason: DuplicatePeer, duplicateOf: old, lastError: the older BGPPeer}
    names: ["session down on n1: another process Fix: give each node a second IP"]
    contains: "Fix: delete one of the two BGPPeers,"
  - id: prefix-limit
    exit: 1
    facts:
      <<: *bgp
      bgpsessions:
        items:
          - metadata: {name: n1-tor-x, namespace: ns}
            status: {node: n1, peer: tor, state: Down, reason: PrefixLimit, lastError: Cease}
    names: ["session down on n1: Cease Fix: raise the router's prefix limit"]
  - id: bfd-closed-the-session
    exit: 1
    facts:
      <<: *bgp
      bgpsessions:
        items:
          - metadata: {name: n1-tor-x, namespace: ns}
            status: {node: n1, peer: tor, state: Down, reason: BFDDown, lastError: the peer sent NOTIFICATION Cease/BFD Down}
          - metadata: {name: n2-tor-x, namespace: ns}
            status: {node: n2, peer: tor, state: Down, reason: BFDDown, bfdState: Up, lastError: closed}
    names: ["on n2: closed Fix: BFD is up again"]
    contains: "Fix: check the path to the router"
  # BFD still has time to come up on n2.
  - id: bgp-without-bfd
    exit: 0
    facts:
      <<: *bgp
      bgpsessions:
        items:
          - metadata: {name: n1-tor-x, namespace: ns}
            status: {node: n1, peer: tor, state: Established, bfdState: Down, lastTransitionTime: "2025-12-31T23:59:40Z"}
          - metadata: {name: n2-tor-x, namespace: ns}
            status: {node: n2, peer: tor, state: Established, bfdState: Down, lastTransitionTime: "2025-12-31T23:59:50Z"}
    names: ["BGPPeer tor: BGP is up, but BFD is not, on n1: the router", "Fix: enable BFD"]
  # No speaker is Ready on n3.
  - id: sessions-have-objects
    exit: 1
    all: true
    facts:
      <<: *bgp
      bgpsessions:
        items:
          - metadata: {name: n1-tor-x, namespace: ns}
            status: {node: n1, peer: tor, address: 192.0.2.1, state: Down, lastTransitionTime: "2025-12-31T23:59:00Z", lastError: "no route to 192.0.2.1: Network is unreachable"}
          - metadata: {name: n2-tor-x, namespace: ns}
            status: {node: n2, peer: tor, state: Established, lastTransitionTime: "2025-12-31T23:59:30Z", lastError: closed}
          - metadata: {name: n3-tor-x, namespace: ns}
            status: {node: n3, peer: tor, state: Established, lastTransitionTime: "2025-12-31T23:59:30Z"}
    text: |
      BAD  BGPPeer tor: session down on n1: no route to 192.0.2.1: Network is
                unreachable
           Fix: compare the BGPPeer with the router's configuration and log

      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      BGP       1 of 3 sessions up
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY        SINCE
      a/web    198.51.100.1  n2 to BGP peer tor  30s

      BGPPEER  NODE  SESSION      SINCE
      tor      n1    Down         60s
      tor      n2    Established  30s
      tor      n3    Unknown      30s
  - id: no-peer
    exit: 1
    facts: {<<: *bgp, bgppeers: {items: []}, servicebgpstatuses: {items: []}, bgpsessions: {items: []}}
    names: [only BGPAdvertisements select it, "Fix: create a BGPPeer"]

  # layer 2
  - id: exclude-label
    exit: 1
    facts:
      servicel2statuses: {items: []}
      nodes:
        items:
          - {metadata: {name: n1, labels: {node.kubernetes.io/exclude-from-external-load-balancers: ""}}}
          - {metadata: {name: n2, labels: {node.kubernetes.io/exclude-from-external-load-balancers: ""}}}
    names:
      - "BAD a/web (198.51.100.1) is not announced: its nodes have the label node.kubernetes.io/exclude-from-external-load-balancers"
      - "Fix: set speaker.ignoreExcludeLB (Helm) or speakerConfig.ignoreExcludeLB"
      - "kubectl label node n1 node.kubernetes.io/exclude-from-external-load-balancers-"
  - id: no-advertisement
    exit: 1
    facts: {servicel2statuses: {items: []}, l2advertisements: {items: []}}
    names:
      - "a/web (198.51.100.1) is not announced: no L2Advertisement or BGPAdvertisement selects pool p"
      - "Fix: create an L2Advertisement with spec.ipAddressPools: [p]"
  - id: no-advertisement-for-the-second-vip
    exit: 1
    facts: &two-pools
      services: {items: [{<<: *web, status: {loadBalancer: {ingress: [{ip: 198.51.100.1}, {ip: "2001:db8::1"}]}}}]}
      pools: {items: [*pool, {metadata: {name: p6, namespace: ns}, spec: {addresses: ["2001:db8::/124"]}}]}
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {ipAddressPools: [p]}}]}
    why: ["bad announced: a/web (2001:db8::1) is not announced: no L2Advertisement or BGPAdvertisement selects pool p6"]
  - id: advertisements-of-the-second-vip-are-not-readable
    exit: 2
    facts: {<<: *two-pools, bgpadvertisements: forbidden}
  - id: invalid-advertisement
    exit: 1
    facts:
      servicel2statuses: {items: []}
      l2advertisements: {items: []}
      communities: {items: []}
      bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {communities: [nosuch]}}]}
    names: ["selects pool p; BGPAdvertisement b is invalid: spec.communities[0]", "Fix: correct BGPAdvertisement b"]
  - id: invalid-advertisement-that-one-speaker-retains
    exit: 1
    facts:
      servicel2statuses: {items: []}
      l2advertisements: {items: [&invalid-l2 {metadata: {name: l2, namespace: ns}, spec: {ipAddressPools: [p, p]}}]}
      configurationstates: {items: [{status: {errors: [{kind: L2Advertisement, name: l2, previousVersionInUse: true}]}}]}
    names: ["Fix: correct L2Advertisement l2; otherwise, create"]
  - id: invalid-advertisement-of-another-pool
    exit: 1
    facts: {servicel2statuses: {items: []}, l2advertisements: {items: [{<<: *invalid-l2, spec: {ipAddressPools: [q, q]}}]}}
    names: ["selects pool p Fix: create an L2Advertisement"]
  - id: invalid-advertisement-beside-one-for-other-nodes
    exit: 1
    facts:
      servicel2statuses: {items: []}
      l2advertisements: {items: [*invalid-l2, {metadata: {name: far, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {rack: "9"}}]}}]}
    names: ["Fix: correct L2Advertisement l2; otherwise, check nodeSelectors"]
  - id: invalid-peer
    exit: 1
    facts: &invalid-peer
      <<: *bgp
      servicebgpstatuses: {items: []}
      bgpsessions: {items: []}
      bgppeers: {items: [{metadata: {name: tor, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: typo}}]}
    names: ["BGPPeer tor is invalid: spec.peerAddress", "Fix: correct BGPPeer tor; otherwise, create a BGPPeer"]
  - id: invalid-peer-that-no-advertisement-selects
    exit: 1
    facts: {<<: *invalid-peer, bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {peers: [other]}}]}}
    names: ["Fix: create a BGPPeer"]
  - id: invalid-advertisement-and-no-peer
    exit: 1
    facts: {<<: *invalid-peer, bgppeers: {items: []}, l2advertisements: {items: [*invalid-l2]}}
    names: ["Fix: correct L2Advertisement l2"]
  - id: only-the-speakers-see-that-the-peer-is-invalid
    exit: 1
    facts:
      <<: *bgp
      servicebgpstatuses: {items: []}
      bgpsessions: {items: []}
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up}, errors: &no-secret [{kind: BGPPeer, name: tor, message: Secret tor not found}]}
          - status: {health: {node: n2, state: Up}, errors: *no-secret}
    names: ["BGPPeer tor is invalid: Secret tor not found", "Fix: correct BGPPeer tor"]
  - id: invalid-pool-of-a-vip
    exit: 1
    facts: {servicel2statuses: {items: []}, pools: &invalid-pool {items: [{<<: *pool, spec: {addresses: [typo]}}]}}
    names: ["Fix: correct IPAddressPool p; otherwise, add the address"]
  - id: invalid-pool-of-a-pending-service
    exit: 1
    facts:
      pools: *invalid-pool
      services: {items: [{<<: *web, status: &no-pools {conditions: [{type: metallb.io/Allocated, status: "False", reason: NoPools, message: none}]}}]}
    names: ["Fix: correct IPAddressPool p; otherwise, create an IPAddressPool"]
  - id: invalid-pool-that-the-service-does-not-request
    exit: 1
    facts:
      pools: *invalid-pool
      services: {items: [{<<: *web, metadata: {name: web, namespace: a, annotations: {metallb.io/address-pool: q}}, status: *no-pools}]}
    names: ["Fix: create an IPAddressPool"]
  - id: advertisement-selects-no-node
    exit: 1
    facts:
      servicel2statuses: {items: []}
      l2advertisements:
        items: [{metadata: {name: l2, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {rack: "9"}}]}}]
    names: [no advertisement selects both the Service and a node with a Ready speaker, "Fix: check nodeSelectors"]
  - id: traffic-policy-local
    exit: 1
    facts:
      servicel2statuses: {items: []}
      pods: {items: [*speaker2]}
      services:
        items:
          - metadata: {name: web, namespace: a}
            spec: {type: LoadBalancer, externalTrafficPolicy: Local}
            status: {loadBalancer: {ingress: [{ip: 198.51.100.1}]}}
    names: ["node n1 has a ready pod but no Ready speaker", "Fix: run a pod on a node with a speaker", tolerations]
  - id: traffic-policy-local-and-another-node-is-selected
    exit: 1
    facts:
      servicel2statuses: {items: []}
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      nodes: {items: [*n1, {<<: *n2, metadata: {name: n2, labels: {edge: "yes"}}}]}
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {edge: "yes"}}]}}]}
    names: [no eligible node has a ready pod, "Fix: run a pod on such a node"]
  - id: allocation-only
    exit: 0
    why: []
    facts: &allocation-only
      deployments:
        items:
          - metadata: {name: controller, namespace: ns, annotations: {metallb.io/allocation-only: "true"}}
            spec:
              replicas: 2
              template: {spec: {containers: [{image: metallb-c, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}
            status: {readyReplicas: 2}
      daemonsets: {items: []}
      metallbs: {items: []}
      pods: {items: []}
      servicel2statuses: {items: []}
      l2advertisements: {items: []}
    text: |
      speakers  disabled; another program must announce the VIPs
      leader    controller-1
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY     SINCE
      a/web    198.51.100.1  another program
  - id: allocation-only-and-the-probe-fails
    exit: 1
    facts:
      <<: *allocation-only
      connections: {service: a/web, ports: [{protocol: TCP, address: 198.51.100.1, port: 80, result: no reply, failed: 20}]}
    names: ["Fix: check that the CNI plugin or another program announces the VIP"]
  - id: allocation-only-but-speakers-are-requested
    exit: 1
    facts:
      <<: *allocation-only
      metallbs: {items: [{metadata: {name: metallb}, status: {conditions: [{type: Degraded, status: "True", message: no DaemonSet}]}}]}
    names: [MetalLB metallb is Degraded]
  - id: allocation-only-but-speakers-run
    exit: 1
    facts: {<<: *allocation-only, daemonsets: {items: [*speakers]}, pods: {items: [*speaker1, *speaker2]}}
    names: [no L2Advertisement or BGPAdvertisement selects pool p]
  - id: speakers-deleted-without-the-annotation
    exit: 1
    facts: {daemonsets: {items: []}, metallbs: {items: []}, pods: {items: []}, servicel2statuses: {items: []}, l2advertisements: {items: []}}
    names: [the speaker is not installed]
  - id: address-in-no-pool
    exit: 1
    facts:
      servicel2statuses: {items: []}
      pools: {items: [{metadata: {name: p, namespace: ns}, spec: {addresses: [203.0.113.0/28]}}]}
    names: [no valid IPAddressPool contains its address, "Fix: add the address to an IPAddressPool"]
  - id: owner-lacks-the-interface
    exit: 1
    facts:
      servicel2statuses: {items: []}
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, vipFaults: [{ip: 198.51.100.1, reason: NoInterface, message: n1 lacks eth9}]}}}]
    names: ["a/web (198.51.100.1) is not announced: n1 lacks eth9", "Fix: correct spec.interfaces"]
  - id: fault-of-another-vip
    exit: 1
    facts:
      servicel2statuses: {items: []}
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, vipFaults: [{ip: 198.51.100.10, reason: NoInterface, message: n1 lacks eth9}]}}}]
    names: ["eligible speakers exist, but none reports announcing it"]
  - id: too-many-vip-faults
    exit: 1
    facts:
      servicel2statuses: {items: []}
      configurationstates: {items: [{status: {health: {node: n1, state: Up, vipFaultsOmitted: 3}}}]}
    names: ["its owner has more VIPs with faults than it can list"]
  - id: address-in-use
    exit: 1
    facts:
      servicel2statuses: {items: []}
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, vipFaults: [{ip: 198.51.100.1, reason: AddressInUse,
                 message: "02:00:00:00:00:01 on interface eth0 uses the address 198.51.100.1"}]}}}]
    names: ["address in use: 02:00:00:00:00:01 on interface eth0", "Fix: give the Service another IP"]
  - id: address-conflict
    exit: 1
    facts:
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, vipFaults: [{ip: 198.51.100.1, reason: AddressConflict,
                 macAddress: "02:00:00:00:00:01", interface: eth0}]}}}]
    why: ["bad announced: a/web (198.51.100.1) has an address conflict"]
    names: ["a/web (198.51.100.1) has an address conflict: another host, 02:00:00:00:00:01", "Fix: remove the IP from"]
  - id: conflict-only-in-an-event
    exit: 0
    facts:
      service-events:
        items:
          - {reason: AddressConflict, involvedObject: {kind: Service, namespace: a, name: web, uid: u1},
             lastTimestamp: "2025-12-31T23:59:00Z", message: another host claims the address}
    names: [speakers 2 of 2 Ready]
  - id: vip-is-the-gateway
    exit: 1
    facts:
      servicel2statuses: {items: []}
      configurationstates: {items: [{status: {health: {node: n1, state: Up, defaultGateways: [198.51.100.1]}}}]}
    names: ["198.51.100.1 is the nodes' default gateway", "Fix: remove the IP from the pool or add it to spec.avoidAddresses, and recreate the Service"]
  - id: vip-is-a-broadcast-address
    exit: 1
    facts:
      services: {items: [{<<: *web, status: {loadBalancer: {ingress: [{ip: 198.51.100.15}]}}}]}
      configurationstates: {items: [{metadata: {name: speaker-n1}, status: {health: {node: n1, state: Up, subnets: [198.51.100.0/28]}}}]}
    why: ["bad announced: a/web (198.51.100.15) cannot work: its VIP is a broadcast address"]
    names: ["Fix: request another IP, or recreate the Service"]
  - id: vip-is-the-upper-ip-of-a-point-to-point-link
    exit: 0
    facts:
      configurationstates: {items: [{metadata: {name: speaker-n1}, status: {health: {node: n1, state: Up, subnets: [198.51.100.0/31]}}}]}
    why: []
  - id: not-reported-with-metallbs-chart
    exit: 1
    facts:
      deployments: {items: [{metadata: {name: c, namespace: ns}, spec: {replicas: 1, template: {spec: {containers: [{image: metallb/controller}]}}}, status: {readyReplicas: 1}}]}
      daemonsets: {items: [{<<: *speakers, spec: {template: {spec: {containers: [{image: metallb/speaker}]}}}}]}
      servicel2statuses: {items: []}
    names: ["Fix: kubectl -n ns logs -l app.kubernetes.io/component=speaker"]
  - id: not-reported
    exit: 1
    facts: {servicel2statuses: {items: []}}
    names: [eligible speakers exist, but none reports, "Fix: kubectl -n ns logs -l component=speaker"]

  # Node health. `problems` is the number of BAD entries; `contains` is any part of the output.
  - id: checks-pass
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - &n1-healthy
            metadata: {resourceVersion: "9"}
            status: {health: {node: n1, state: Up, checks: {result: Passing}, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z"}]}}
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, checks: {result: Passing}, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z"}]}}
    text: |
      speakers  2 of 2 Ready
      nodes     2 Up
      checks    passing on 2 nodes
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY  SINCE
      a/web    198.51.100.1  n1            10m
  - id: checks-unavailable
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - status: {health: {node: n2, state: Up, checks: {result: Unknown, message: no reply}, lastTransitionTime: "2025-12-31T23:00:00Z"}}
    names: ["WARN n2 is not checked"]
    contains: "checks    passing on 1 node, not checked on 1 node\n          1 not passing: no reply"
  # n2 runs an eBPF proxy, so it cannot check the kube-proxy rules of n1.
  - id: checks-pass-in-part
    exit: 0
    facts:
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, checks: {result: Passing, message: "IPv4 proxy check"}}}
          - status: {health: {node: n2, state: Up, checks: {result: Passing}}}
    contains: "checks    passing on 2 nodes\n          1 only in part; not checked: IPv4 proxy check\n"
    why: ["note canary: not checked on n1: IPv4 proxy check"]
  - id: checks-off
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, checks: {result: Disabled}, lastTransitionTime: "2025-12-31T23:00:00Z"}}
          - status: {health: {node: n2, state: Up, checks: {result: Disabled}, lastTransitionTime: "2025-12-31T23:00:00Z"}}
    names: ["checks the optional node checks are off on 2 nodes"]
  - id: power-off
    exit: 1
    why: ["warning node-health: node n1 is Down"]
    problems: 1
    facts:
      endpointslices: &pods-on-both
        items: [{<<: *slice, endpoints: [&pod-on-n1 {addresses: [10.0.0.1], nodeName: n1}, {addresses: [10.0.0.2], nodeName: n2}]}]
      servicel2statuses: &both-owners
        items:
          - *by1
          - metadata: {name: l2-2, namespace: ns, creationTimestamp: "2025-12-31T23:59:40Z"}
            status: {node: n2, serviceName: web, serviceNamespace: a}
      configurationstates: &n1-down
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z", message: no reply}]}}
    names: ["node n1 is Down: no reply; its pods remain endpoints", "(detected 20s ago)"]
    contains: "1  n2  "
  - id: power-off-of-the-only-pod
    exit: 1
    problems: 2
    facts: {servicel2statuses: *both-owners, configurationstates: *n1-down}
    contains: "n2 (problem)"
    why: &no-live-pod ["warning node-health: node n1 is Down", "bad announced: a/web has no ready pod on a live node: n1 is Down"]
  - id: power-off-of-the-only-ready-pod
    exit: 1
    facts:
      endpointslices: {items: [{<<: *slice, endpoints: [*pod-on-n1, {addresses: [10.0.0.2], nodeName: n2, conditions: {ready: false}}]}]}
      servicel2statuses: *both-owners
      configurationstates: *n1-down
    why: *no-live-pod
  - id: power-off-of-the-only-pod-after-the-grace-period
    exit: 1
    problems: 2
    facts: &pod-is-not-ready
      endpointslices:
        items: [{<<: *slice, endpoints: [{<<: *pod-on-n1, conditions: {ready: false}}, {addresses: [10.0.0.2], nodeName: n2, conditions: {ready: false}}]}]
      configurationstates: *n1-down
    why: ["bad node-health: node n1 is Down", "bad announced: a/web has no ready pod on a live node: n1 is Down", bad services]
  - id: unready-pod-beside-a-dead-node
    exit: 1
    problems: 1
    facts: {<<: *pod-is-not-ready, endpointslices: {items: [{<<: *slice, endpoints: [{addresses: [10.0.0.2], nodeName: n2, conditions: {ready: false}}]}]}}
  - id: power-off-with-an-external-endpoint
    exit: 1
    problems: 1
    facts:
      endpointslices: {items: [{<<: *slice, endpoints: [*pod-on-n1, {addresses: [192.0.2.9]}]}]}
      servicel2statuses: *both-owners
      configurationstates: *n1-down
  - id: power-off-of-the-leader
    exit: 1
    facts: &leader-on-n1
      lease: {spec: {holderIdentity: controller-1_uid_5, leaseDurationSeconds: 15, renewTime: "2025-12-31T23:59:40.000000Z"}}
      pods: {items: [*speaker1, *speaker2, {metadata: {name: controller-1}, spec: {nodeName: n1}}]}
      configurationstates: *n1-down
    contains: "the Lease of controller-1 expired 5 s ago, and its node n1 is Down"
  - id: leader-on-a-node-that-is-not-ready
    exit: 1
    facts: {<<: *leader-on-n1, configurationstates: {items: []}, nodes: {items: [{metadata: {name: n1}}, *n2]}}
    contains: "Fix: restore the node, or run an operator replica on another node"
  - id: leader-on-a-healthy-node
    exit: 1
    facts: {<<: *leader-on-n1, configurationstates: {items: []}}
    contains: "Fix: check that NetworkPolicies"
  - id: power-off-with-marked-pods
    exit: 1
    problems: 1
    facts:
      endpointslices: *pods-on-both
      servicel2statuses: *both-owners
      configurationstates: *n1-down
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec: {replicas: 2, template: {spec: {containers: &operator [{command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}}
            status: {readyReplicas: 1}
      daemonsets:
        items:
          - <<: *speakers
            spec: {template: {spec: {containers: [{command: [/speaker], args: [--mark-pods-not-ready], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
      pods:
        items: [*speaker1, *speaker2, {metadata: {name: controller-2}, spec: {nodeName: n1, containers: *operator}, status: {phase: Running}}]
    names: ["node n1 is Down: no reply (detected 20s ago)"]
  # The dead node's pod is still Ready, and its report still says that it passes the checks.
  - id: power-off-in-the-summary
    exit: 1
    facts: {servicel2statuses: *both-owners, configurationstates: *n1-down}
    contains: "speakers  1 of 2 Ready\nnodes     1 Down, 1 Up\nleader"
  # The dead node's pod is still Ready, and its BGPSession still says Established.
  - id: power-off-with-bgp
    exit: 1
    problems: 1
    facts:
      endpointslices: *pods-on-both
      <<: *bgp
      bgpsessions:
        items:
          - {metadata: {name: n1-tor-x, namespace: ns}, status: {node: n1, peer: tor, state: Established}}
          - {metadata: {name: n2-tor-x, namespace: ns}, status: {node: n2, peer: tor, state: Established}}
      configurationstates: *n1-down
    names: ["node n1 is Down"]
    contains: "1 of 2 sessions up"
  - id: speaker-dead-with-bgp
    exit: 1
    facts: &speaker-dead-with-bgp
      <<: *bgp
      bgpsessions:
        items:
          - {metadata: {name: n1-tor-x, namespace: ns}, status: {node: n1, peer: tor, state: Established}}
          - {metadata: {name: n2-tor-x, namespace: ns}, status: {node: n2, peer: tor, state: Established}}
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Restarting, lastTransitionTime: "2025-12-31T23:59:40Z", message: no reply}]}}
    contains: "1 of 2 sessions up"
  - id: speaker-restarted-with-bgp
    exit: 1
    facts:
      <<: *speaker-dead-with-bgp
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            status: {phase: Running, containerStatuses: [{ready: false, restartCount: 1, state: {running: {startedAt: "2025-12-31T23:59:55Z"}}}]}
    contains: "2 of 2 sessions up"
  - id: power-off-and-not-ready
    exit: 1
    problems: 1
    facts:
      endpointslices: *pods-on-both
      servicel2statuses: *both-owners
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      nodes: {items: [{metadata: {name: n1}}, *n2]}
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, uid: u}
            status: {phase: Running}
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z", message: no reply}]}}
    names: ["node n1 is Down: no reply; node n1 is not Ready"]
  - id: dead-node-with-an-outdated-report
    exit: 1
    problems: 1
    facts:
      endpointslices: *pods-on-both
      servicel2statuses: *both-owners
      configurationstates:
        items:
          - metadata: {resourceVersion: "9"}
            status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n2, state: Down, lastTransitionTime: "2025-12-31T23:00:00Z"}]}}
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z", message: no reply}]}}
    names: ["node n1 is Down: no reply"]
  - id: dead-node-with-a-fast-clock
    exit: 1
    problems: 1
    facts:
      endpointslices: *pods-on-both
      servicel2statuses: *both-owners
      configurationstates:
        items:
          - metadata: {resourceVersion: "9"}
            status: {health: {node: n1, state: Up, lastTransitionTime: "2026-01-01T05:00:00Z",
              peers: []}}
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z", message: no reply}]}}
    names: ["node n1 is Down"]
  - id: partition
    exit: 1
    problems: 1
    facts:
      servicel2statuses: *both-owners
      configurationstates:
        items:
          - metadata: {resourceVersion: "9"}
            status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n2, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z"}]}}
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z", message: no reply}]}}
    names: ["node n1", "split brain"]
    contains: "n1, n2"
  - id: duplicate-owners
    exit: 1
    problems: 1
    facts:
      servicel2statuses: *both-owners
    names: ["has duplicate owners: announced in layer 2 by n1 and n2"]
  - id: stale-cache
    exit: 0
    problems: 0
    facts:
      servicel2statuses: *both-owners
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Degraded, lastTransitionTime: "2025-12-31T23:59:40Z", faults: [{type: APIUnreachable, message: stale cache}]}]}}
    names: ["WARN node n1 cannot watch the API server", "connection to the API server"]
    contains: "1  n2  "
  - id: cannot-forward
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Up, lastTransitionTime: "2025-12-31T23:59:40Z", faults: [{type: DataPathFailed, message: checks fail}]}]}}
    names: ["node n1", "checks fail", "Fix: check IP forwarding"]
    contains: "n1 (problem)"
  - id: cut-off-from-the-pod-network
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Degraded, lastTransitionTime: "2025-12-31T23:59:40Z",
                       faults: [{type: APIUnreachable, message: stale}, {type: PodNetworkUnreachable, message: no pod network}]}]}}
    names: ["node n1 is Degraded: stale; no pod network", "Fix: check the CNI plugin"]
    contains: "checks    failing on 1 node"
  - id: state-of-a-later-version
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, lastTransitionTime: "2025-12-31T23:59:40Z", state: Fenced}]}}
    names: ["node n1 is Fenced: this plugin does not know the state", "Fix: upgrade the plugin"]
  - id: later-state-with-a-stale-cache
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, lastTransitionTime: "2025-12-31T23:59:40Z", state: Fenced, faults: [{type: APIUnreachable, message: stale}]}]}}
    names: ["node n1 is Fenced: stale; this plugin"]
  - id: fault-of-a-later-version
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, lastTransitionTime: "2025-12-31T23:59:40Z", state: Up,
                       faults: [{type: APIUnreachable, message: stale}, {type: Overheated, message: too hot}]}]}}
    names: ["node n1 is Up: stale; too hot"]
  - id: node-ip-lost
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Degraded, lastTransitionTime: "2025-12-31T23:59:40Z", heartbeatPortBlocked: true, faults: [{type: NodeIPLost, message: no node IP}]}]}}
    names: ["node n1 is Degraded: no node IP"]
  - id: isolated-observer
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Degraded, lastTransitionTime: "2025-12-31T23:59:40Z",
              peers: [{node: n1, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z", message: no reply}],
              faults: [{type: Isolated, message: no peer replies}]}}
    names: ["node n2 is Degraded: no peer replies"]
  - id: boot-before-kube-proxy
    exit: 1
    problems: 1
    facts:
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, uid: u}
            status: {phase: Running}
      configurationstates:
        items:
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Starting, lastTransitionTime: "2025-12-31T23:59:40Z", faults: [{type: NotVerified, message: no check has passed}]}]}}
    names: ["node n1 is Starting: no check has passed", "Fix: check kube-proxy, the CNI"]
  - id: suspect
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Suspect, lastTransitionTime: "2025-12-31T23:59:40Z"}]}}
    names: ["1 Suspect"]
  - id: speaker-and-kubelet-dead
    exit: 1
    problems: 1
    facts:
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:59:30Z"}
      configurationstates:
        items:
          - *n1-healthy
          - &n1-restarting
            metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Restarting, lastTransitionTime: "2025-12-31T23:59:40Z", message: only the kernel replies}]}}
    names: ["node n1 is Restarting: only the kernel replies; its speaker pod is not being replaced"]
    contains: "1  n1  "
  - id: deleted-node-leaves-its-pod
    exit: 0
    problems: 0
    facts:
      pods:
        items:
          - *speaker1
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-0}
            spec: {nodeName: n0, containers: *speaker-containers}
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n0, state: Restarting, lastTransitionTime: "2025-12-31T23:59:40Z"}]}}
  - id: rollout-pod-terminating
    exit: 0
    problems: 0
    facts:
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, deletionTimestamp: "2026-01-01T00:00:01Z"}
      configurationstates:
        items:
          - *n1-healthy
          - *n1-restarting
    names: ["1 Restarting"]
  - id: rollout-pod-stuck-terminating
    exit: 1
    problems: 1
    facts:
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, deletionTimestamp: "2025-12-31T23:59:40Z"}
      configurationstates:
        items:
          - *n1-healthy
          - *n1-restarting
    names: ["node n1 is Restarting"]
  - id: rollout-between-pods
    exit: 0
    problems: 0
    facts: &between-pods
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods: {items: [*speaker2]}
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      servicel2statuses: {items: []}
      configurationstates: {items: [*n1-restarting]}
    names: ["WAIT a/web has no current report"]
    contains: "198.51.100.1  unknown"
  - id: rollout-leaves-the-status-of-a-withdrawn-vip
    exit: 1
    facts: {<<: *between-pods, servicel2statuses: {items: [*by1]}, l2advertisements: {items: []}}
    names: ["BAD a/web (198.51.100.1) is not announced: no L2Advertisement"]
  - id: rollout-while-the-router-is-down
    exit: 1
    facts: {<<: [*bgp, *between-pods], servicebgpstatuses: {items: []}}
    contains: NOT ANNOUNCED
  - id: speakers-catch-up-after-an-api-outage
    exit: 0
    facts:
      servicel2statuses: {items: []}
      configurationstates: {items: [{status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:59:20Z"}}}]}
    why: &late ["waiting announced: a/web has no current report"]
  - id: rollout-pod-unschedulable
    exit: 1
    problems: 1
    facts: &unschedulable
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - *speaker2
          - &unscheduled
            metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:59:50Z"}
            spec:
              affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{values: [n1]}]}]}}}
              containers: *speaker-containers
            status:
              conditions:
                - &no-cpu {type: PodScheduled, status: "False", reason: Unschedulable, message: Insufficient cpu,
                           lastTransitionTime: "2025-12-31T23:59:50Z"}
      configurationstates: {items: [*n1-restarting]}
    names: ["pod speaker-1 on node n1 is not Ready: Unschedulable: Insufficient cpu"]
  - id: rollout-pod-briefly-unschedulable
    exit: 0
    problems: 0
    facts:
      <<: *unschedulable
      pods:
        items:
          - *speaker2
          - {<<: *unscheduled, status: {conditions: [{<<: *no-cpu, lastTransitionTime: "2025-12-31T23:59:59Z"}]}}
    names: ["1 Restarting"]
  - id: rollout-pod-starting
    exit: 0
    problems: 0
    facts:
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:59:42Z"}
            status: {containerStatuses: [{state: {waiting: {reason: ContainerCreating}}}]}
      configurationstates:
        items:
          - *n1-restarting
    names: ["1 Restarting"]
  - id: rollout-pod-with-a-warning-event
    exit: 0
    problems: 0
    facts: &no-sandbox
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:59:42Z"}
            status: {containerStatuses: [{state: {waiting: {reason: ContainerCreating}}}]}
      configurationstates: {items: [*n1-restarting]}
      events:
        items:
          - &sandbox-event {type: Warning, reason: FailedCreatePodSandBox, involvedObject: {kind: Pod, name: speaker-1},
                            lastTimestamp: "2025-12-31T23:59:44Z", message: container init was OOM-killed}
          - {<<: *sandbox-event, reason: FailedMount, lastTimestamp: "2025-12-31T23:59:43Z", message: no such Secret}
    names: ["1 Restarting"]
  - id: rollout-pod-that-stays-without-a-sandbox
    exit: 1
    facts:
      <<: *no-sandbox
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:57:00Z"}
            status: {phase: Pending, containerStatuses: [{state: {waiting: {reason: ContainerCreating}}}]}
    names: ["BAD pod speaker-1 on node n1 is not Ready: ContainerCreating: container init was OOM-killed"]
  - id: rollout-pod-ready-before-the-report
    exit: 0
    problems: 0
    facts:
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:59:42Z"}
      configurationstates:
        items:
          - *n1-restarting
    names: ["1 Restarting"]
  - id: rollout-bad-image
    exit: 1
    problems: 1
    facts:
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - *speaker2
          - <<: *speaker1
            metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:59:42Z"}
            status: {containerStatuses: [{state: {waiting: {reason: ErrImagePull}}}]}
      configurationstates:
        items:
          - *n1-restarting
    names: ["on node n1 is not Ready: ErrImagePull"]
  - id: removed-node
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - *n1-healthy
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n3, state: Down, lastTransitionTime: "2025-12-31T23:59:40Z"}]}}
    names: ["nodes 2 Up"]
  - id: blocked-port
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - metadata: {resourceVersion: "9"}
            status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n2, state: Up, lastTransitionTime: "2025-12-31T23:59:40Z", heartbeatPortBlocked: true}]}}
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [{node: n1, state: Up, lastTransitionTime: "2025-12-31T23:59:40Z", heartbeatPortBlocked: true}]}}
    names: ["UDP heartbeats fail between n1 and n2 Fix: allow TCP and UDP port 7946 and UDP port 7947"]
  - id: owner-in-another-subnet
    exit: 1
    facts:
      servicel2statuses: &on-default-interfaces
        items: [{<<: *by1, status: {node: n1, serviceName: web, serviceNamespace: a}}]
      configurationstates: &only-n2-in-subnet
        items:
          - status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z", subnets: [192.0.2.0/24]}}
          - status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z", subnets: [198.51.100.0/24]}}
    names: ["BAD a/web (198.51.100.1) is announced on another subnet: its owner n1 has no IP in the VIP's subnet, but n2"]
  - id: owner-may-have-a-named-interface-without-an-ip
    exit: 0
    facts: {configurationstates: *only-n2-in-subnet}
    names: ["WARN a/web (198.51.100.1) may be unreachable from its subnet"]
  - id: owner-in-the-subnet
    exit: 0
    facts:
      servicel2statuses: *on-default-interfaces
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z", subnets: [192.0.2.0/24, 198.51.100.0/24]}}
          - status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z", subnets: [192.0.2.0/24]}}
    names: ["speakers 2 of 2 Ready nodes 2 Up leader controller-1 version 0.1.0 pool"]
  - id: bgp-pool-inside-a-subnet
    exit: 0
    facts: {<<: *bgp, bgpsessions: {items: []}, configurationstates: *only-n2-in-subnet}
    names: ["WARN a/web (198.51.100.1) may be unreachable from its subnet: only BGP announces it"]
  - id: new-vip-whose-route-precedes-its-owner
    exit: 0
    facts:
      <<: *bgp
      bgpsessions: {items: []}
      configurationstates: *only-n2-in-subnet
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {}}]}
      services: {items: [{<<: *web, metadata: {name: web, namespace: a, creationTimestamp: "2025-12-31T23:59:58Z"}}]}
    names: ["speakers 2 of 2 Ready nodes 2 Up leader controller-1 version 0.1.0 pool"]
  - id: bgp-pool-outside-the-subnets
    exit: 0
    facts:
      <<: *bgp
      bgpsessions: {items: []}
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z", subnets: [192.0.2.0/24]}}
          - status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z", subnets: [192.0.2.0/24]}}
    names: ["speakers 2 of 2 Ready nodes 2 Up leader controller-1 version 0.1.0 pool"]
  - id: rp-filter-strict
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - metadata: {resourceVersion: "9"}
            status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [],
              rpFilter: [{interface: eth1.7, pool: p, value: 1, reason: AsymmetricRoute, drops: RoutedClients}]}}
          - metadata: {resourceVersion: "10"}
            status: {health: {node: n2, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [],
              rpFilter: [{interface: eth1.7, pool: p, value: 1, reason: AsymmetricRoute, drops: RoutedClients}]}}
    names: ["WARN rp_filter=1 on interface eth1.7 of n1, n2", "net/ipv4/conf/eth1.7/rp_filter=2"]
  - id: rp-filter-without-address
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - metadata: {resourceVersion: "9"}
            status: {health: {node: n1, state: Up, lastTransitionTime: "2025-12-31T23:00:00Z",
              peers: [],
              rpFilter: [{interface: eth1.7, pool: p, value: 2, reason: NoAddress, drops: AllClients}]}}
    names: ["has no IPv4 address", "all/rp_filter=0"]
  - id: vip-on-a-node-without-a-pod
    exit: 1
    problems: 1
    facts:
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up}}
          - status: {health: {node: n2, state: Up, addressesInPools: [{address: 198.51.100.1, prefixLength: 32, interface: eth0}]}}
    why: ["bad configured-vips: n2 has the VIP 198.51.100.1 of a/web on interface eth0"]
    names: ["Fix: give the Service another IP"]
    contains: "n1 (problem)"
  - id: vip-on-a-node-that-forwards
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up}}
          - status: {health: {node: n2, state: Up, addressesInPools: [{address: 198.51.100.1, prefixLength: 32, interface: eth0}]}}
    why: ["warning configured-vips: n2 has the VIP 198.51.100.1 of a/web on interface eth0"]
  - id: floating-ip-on-all-nodes
    exit: 0
    problems: 0
    facts:
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, addressesInPools: [{address: 198.51.100.1, prefixLength: 32, interface: eth0}]}}
          - status: {health: {node: n2, state: Up, addressesInPools: [{address: 198.51.100.1, prefixLength: 32, interface: eth0}]}}
    why: ["warning configured-vips: n2 has the VIP 198.51.100.1 of a/web on interface eth0"]
  - id: vip-on-its-owner
    exit: 0
    problems: 0
    facts:
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, addressesInPools: [{address: 198.51.100.1, prefixLength: 32, interface: eth0}]}}
          - status: {health: {node: n2, state: Up}}
    why: []
  - id: dead-link-to-the-vips-subnet
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, linkDownRoutes: [{destination: "198.51.100.0/24", interface: eth1, alternative: eth2}]}}
          - status: {health: {node: n2, state: Up}}
    why: ["bad link-down-routes: interface eth1 of n1 has no carrier"]
    names: ["net/ipv4/conf/eth1/ignore_routes_with_linkdown=1"]
  - id: dead-default-route
    exit: 1
    problems: 1
    facts:
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, linkDownRoutes: [{destination: "0.0.0.0/0", interface: eth1, alternative: eth2}]}}
          - status: {health: {node: n2, state: Up}}
    why: ["bad link-down-routes: interface eth1 of n1 has no carrier"]
  - id: dead-default-route-of-the-other-family
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up, linkDownRoutes: [{destination: "::/0", interface: eth1, alternative: eth2}]}}
          - status: {health: {node: n2, state: Up}}
    why: ["warning link-down-routes: interface eth1 of n1 has no carrier"]
  - id: dead-link-to-the-subnet-of-another-service
    unaffected: true
    exit: 1
    facts:
      services: {items: [*web, {<<: *web, metadata: {name: dmz, namespace: a}, status: {loadBalancer: {ingress: [{ip: 198.51.100.9}]}}}]}
      servicel2statuses: {items: [*by1, {metadata: {name: l2-2, namespace: ns}, status: {node: n1, serviceName: dmz, serviceNamespace: a}}]}
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, subnets: [198.51.100.0/29, 198.51.100.8/29],
                                   linkDownRoutes: [{destination: 198.51.100.8/29, interface: eth1, alternative: eth2}]}}}]
    why: []
  - id: owner-has-too-many-vips
    exit: 0
    facts:
      configurationstates: {items: [{status: {health: {node: n1, state: Up, imbalance: {vips: 7, fairShare: 2}}}}]}
    why: ["warning layer2-balance: node n1 has 7 layer 2 VIPs"]
  - id: dead-link-on-a-bystander
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - status: {health: {node: n1, state: Up}}
          - status: {health: {node: n2, state: Up, linkDownRoutes: [{destination: "0.0.0.0/0", interface: eth1, alternative: eth2}]}}
    why: []

  # addresses
  - id: pool-full
    exit: 1
    facts: &pending
      services:
        items:
          - metadata: {name: web, namespace: a}
            spec: {type: LoadBalancer}
            status: {conditions: [{type: metallb.io/Allocated, status: "False", reason: PoolExhausted, message: "pool p: 16 of 16 IPv4 in use"}]}
    names: ["BAD a/web has no external IP: pool p: 16 of 16 IPv4 in use", "Fix: add addresses to the pool"]
  - id: message-does-not-select-the-fix
    exit: 0
    facts:
      services:
        items:
          - metadata: {name: web, namespace: a}
            spec: {type: LoadBalancer}
            status: {conditions: [{type: metallb.io/Allocated, status: "False", reason: SharingConflict, message: 1 of 1 in use}]}
    names: ["WARN a/web has no external IP: 1 of 1 in use", "Fix: to share an IP"]
  - id: no-pool
    exit: 1
    facts:
      pools: {items: []}
      services:
        items:
          - metadata: {name: web, namespace: a}
            spec: {type: LoadBalancer}
            status: {conditions: [{type: metallb.io/Allocated, status: "False", reason: NoPools, message: there is no pool}]}
    names: ["a/web has no external IP: there is no pool", "Fix: create an IPAddressPool"]

  - id: configmap-of-an-old-tutorial
    exit: 1
    facts:
      pools: {items: []}
      legacy-config: {data: {config: "address-pools: []"}}
      services:
        items:
          - metadata: {name: web, namespace: a}
            spec: {type: LoadBalancer}
            status: {conditions: [{type: metallb.io/Allocated, status: "False", reason: NoPools, message: there is no pool}]}
    names: ["Fix: ConfigMap config has the format of MetalLB v0.9 to v0.12 and is ignored", "Run: kubectl -n ns get configmap config -o yaml | kubectl metallb convert -n ns -"]

  - id: dead-node-is-no-longer-desired
    exit: 1
    facts:
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 1, numberReady: 1}}]}
      nodes: {items: [*n1, {metadata: {name: n2}, status: {conditions: [{type: Ready, status: Unknown}]}}]}
      pods:
        items:
          - *speaker1
          - <<: *speaker2
            metadata: {name: speaker-2, labels: {component: speaker}}
            status: {phase: Running, conditions: [{type: Ready, status: "False"}]}
    contains: speakers  1 of 2 Ready

  - id: only-the-control-plane-vip
    exit: 0
    facts: &only-vip
      control-plane-vip: {reports: [{reserved: 10.0.0.1, status: {vips: [{ip: 10.0.0.1, owner: n1}]}}]}
      deployments: {items: []}
      daemonsets: {items: []}
      pods: {items: []}
      services: {items: []}
      lease: null
      pools: null
      l2advertisements: null
      bgpadvertisements: null
      bgppeers: null
      servicel2statuses: null
      servicebgpstatuses: null
      configurationstates: null
      metallbs: null
    text: |
      Services  no load balancer is installed, only the control plane VIP
      API VIP   10.0.0.1 on n1
  - id: control-plane-vip-after-helm-uninstall
    exit: 0
    problems: 0
    facts: {<<: *only-vip, pools: {items: []}, services: {items: [*web]}}
    contains: only the control plane VIP
  - id: control-plane-vip-and-a-deleted-operator
    exit: 1
    facts: {<<: *only-vip, pools: {items: [*pool]}}
    contains: the operator is not installed

  - id: unserved-class
    exit: 0
    facts: {services: {items: [{metadata: {name: web, namespace: a}, spec: {type: LoadBalancer, loadBalancerClass: x.y/z}}]}}
    names:
      - "WARN a/web has no external IP: spec.loadBalancerClass is x.y/z, which this installation does not manage"
      - "Fix: recreate the Service without spec.loadBalancerClass"

  - id: class-set-after-allocation
    exit: 0
    facts: {metallbs: {items: [{metadata: {name: metallb}, spec: {loadBalancerClass: x.y/z}}]}}
    names: ["WARN a/web has an unmanaged VIP: this installation manages only loadBalancerClass x.y/z"]

  - id: same-errors-on-all-nodes
    exit: 1
    problems: 2
    facts:
      configurationstates:
        items:
          - {metadata: {name: speaker-n1}, status: {result: Invalid, errors: [{kind: BGPPeer, name: a, message: bad}, {kind: BGPPeer, name: b, message: bad}]}}
          - {metadata: {name: speaker-n2}, status: {result: Invalid, errors: [{kind: BGPPeer, name: a, message: bad}, {kind: BGPPeer, name: b, message: bad}]}}
    names: ["BAD speaker-n1, speaker-n2 report: BGPPeer a: bad Fix:", "report: BGPPeer b: bad Fix:"]

  - id: speaker-has-just-exited
    exit: 0
    facts:
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - *speaker1
          - <<: *speaker2
            metadata: {name: speaker-2, deletionTimestamp: "2026-01-01T00:00:00Z"}
            status: {phase: Succeeded}
    names: [speakers 1 of 2 Ready]

  - id: replica-is-draining
    exit: 0
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              replicas: 2
              template: {spec: &draining {nodeName: n1, containers: [{image: metallb-c, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}
            status: {readyReplicas: 1}
      pods:
        items:
          - *speaker1
          - *speaker2
          - {metadata: {name: controller-2, deletionTimestamp: "2026-01-01T00:00:10Z"}, spec: *draining, status: {phase: Running}}

  - id: only-a-class-is-served
    exit: 0
    facts:
      metallbs: {items: [{metadata: {name: metallb}, spec: {loadBalancerClass: x.y/z}}]}
      services:
        items:
          - {metadata: {name: waits, namespace: a}, spec: {type: LoadBalancer}}
          - {metadata: {name: web, namespace: a}, spec: {type: LoadBalancer, loadBalancerClass: x.y/z}, status: {loadBalancer: {ingress: [{ip: 198.51.100.1}]}}}
    text: |
      WARN a/waits has no external IP: this installation manages only
                loadBalancerClass x.y/z
           Fix: recreate the Service with spec.loadBalancerClass: x.y/z; if a chart or
                controller generates it, change the class there

      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      SERVICE  ADDRESS       ANNOUNCED BY  SINCE
      a/web    198.51.100.1  n1            at least 10m

  # workloads
  - id: webhook-server-scaled-down
    exit: 1
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec: {replicas: 1, template: {spec: {containers: [{image: i, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}}
            status: {readyReplicas: 1}
          - metadata: {name: webhook-server, namespace: ns, labels: {component: webhook-server}}
            spec: {replicas: 0}
    names: ["BAD the webhook server has spec.replicas: 0", "Fix: kubectl -n ns scale deployment webhook-server --replicas=2"]
  - id: webhook-server-crashes
    exit: 1
    facts:
      deployments:
        items:
          - metadata: {name: webhook-server, namespace: ns, labels: {component: webhook-server}}
            spec: {replicas: 1}
          - metadata: {name: controller, namespace: ns}
            spec: {replicas: 1, template: {spec: {containers: [{image: i, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}}
            status: {readyReplicas: 1}
      pods:
        items:
          - *speaker1
          - *speaker2
          - metadata: {name: webhook-server-1, labels: {component: webhook-server}}
            spec: {nodeName: n2, containers: [{image: i}]}
            status: {containerStatuses: [{state: {waiting: {reason: CrashLoopBackOff, message: back-off 5m0s}}}]}
    names: ["BAD pod webhook-server-1 on node n2 is not Ready: CrashLoopBackOff", "Fix: kubectl -n ns logs webhook-server-1 --previous"]
  - id: crds-missing
    exit: 1
    facts: {pools: null, l2advertisements: null}
    names:
      - "BAD missing CRDs: ipaddresspools, l2advertisements"
      - "Fix: apply metallb-c-crds.yaml"
  - id: speaker-crashes
    exit: 1
    facts:
      servicel2statuses: {items: [*by1]}
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 0}}]}
      pods:
        items:
          - metadata: {name: speaker-1}
            spec: {nodeName: n1, containers: *speaker-containers}
            status: {containerStatuses: [{state: {waiting: {reason: CrashLoopBackOff, message: back-off 5m0s}}}]}
    names:
      - "BAD 0 of 2 speaker pods are Ready"
      - "pod speaker-1 on node n1 is not Ready: CrashLoopBackOff: back-off 5m0s"
      - "Fix: kubectl -n ns logs speaker-1 --previous"
      - "a/web (198.51.100.1) is not announced: no speaker is Ready"
  - id: new-image-of-a-pod-is-missing
    exit: 1
    facts:
      servicel2statuses: {items: [*by1]}
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 0}}]}
      pods:
        items:
          - metadata: {name: speaker-1}
            spec: {nodeName: n1, containers: *speaker-containers}
            status: {containerStatuses: [{state: {waiting: {reason: CrashLoopBackOff}}, lastState: {terminated: {exitCode: 0, reason: Completed}}}]}
    names: ["Fix: kubectl -n ns describe pod speaker-1"]
  - id: node-died
    exit: 1
    facts:
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      nodes: {items: [*n1, {metadata: {name: n2}, status: {conditions: [{type: Ready, status: Unknown}]}}]}
      pods:
        items:
          - *speaker1
          - metadata: {name: speaker-2}
            spec: {nodeName: n2, containers: *speaker-containers}
            status: {phase: Running, conditions: [{type: Ready, status: "False"}]}
    names: ["BAD node n2 is not Ready; affected pods: speaker-2", "Fix: kubectl describe node n2"]
  - id: operator-down
    exit: 1
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              replicas: 1
              template: {spec: {containers: [{image: i, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}
            status: {}
      pods:
        items:
          - *speaker1
          - metadata: {name: controller-1}
            spec: {nodeName: n2, containers: [{image: i, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}
            status: {containerStatuses: [{state: {waiting: {reason: ImagePullBackOff, message: not found}}}]}
      services: {items: [{metadata: {name: web, namespace: a}, spec: {type: LoadBalancer}}]}
    names:
      - "pod controller-1 on node n2 is not Ready: ImagePullBackOff: not found"
      - "Fix: check the image name and the pull secret, or import the image on the node"
  - id: no-leader
    exit: 1
    facts: {lease: {spec: {holderIdentity: "", leaseDurationSeconds: 1}}}
    names: ["BAD the operator has no leader", "Fix: kubectl -n ns get pods"]
  - id: metallb-controller-active
    exit: 1
    facts:
      deployments:
        items:
          - {metadata: {name: controller, namespace: ns}, spec: {template: {spec: {containers: [{image: quay.io/metallb/controller:v0.14.9}]}}}}
    names: ["MetalLB's controller is also running: ns/controller", "Fix: finish the migration"]

  # mistakes that leave an announced VIP unreachable
  - id: pool-in-no-subnet
    exit: 0
    facts:
      configurationstates: &other-subnet {items: [{status: {health: {node: n1, state: Up, subnets: [192.0.2.0/24]}}}]}
      servicel2statuses: &on-all-interfaces {items: [{<<: *by1, status: {node: n1, serviceName: web, serviceNamespace: a}}]}
    names: ["WARN a/web (198.51.100.1) is in no node's subnet"]
    why: ["bad announced: a/web (198.51.100.1) is in no node's subnet", "warning node-addresses: 198.51.100.0/28 of layer 2 pool p"]
  - id: pool-in-no-subnet-on-a-named-interface
    exit: 0
    facts:
      configurationstates: *other-subnet
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {interfaces: [eth0]}}]}
    why: []
  - id: pool-in-no-subnet-that-bgp-announces-too
    exit: 0
    facts:
      <<: *bgp
      configurationstates: *other-subnet
      servicel2statuses: *on-all-interfaces
      l2advertisements: &all-pools {items: [{metadata: {name: l2, namespace: ns}, spec: {}}]}
      bgpsessions: {items: []}
  - id: pool-in-no-subnet-that-the-probe-reaches
    exit: 0
    facts:
      configurationstates: *other-subnet
      servicel2statuses: *on-all-interfaces
      connections: {service: a/web, ports: [{protocol: TCP, address: 198.51.100.1, port: 80, result: connected, connected: 20, source: 203.0.113.1}]}
    why: []
  - id: named-target-port-that-no-pod-has
    exit: 0
    facts:
      services: {items: [{<<: *web, spec: {type: LoadBalancer, selector: {app: web}, ports: [{name: a, port: 80}, {name: b, port: 443}]}}]}
      endpointslices: {items: [{<<: *slice, ports: [{name: a, port: 8080}]}]}
    names: ["WARN a/web has no endpoint for port 443"]
    why: ["bad services: a/web has no endpoint for port 443"]
  - id: placeholder-endpoint-without-a-selector
    exit: 0
    facts:
      services: {items: [{<<: *web, spec: {type: LoadBalancer, ports: [{name: a, port: 80}]}}]}
      endpointslices: {items: [{<<: *slice, ports: [{port: 9999}]}]}
    why: []
  - id: wanted-ip-in-external-ips
    exit: 0
    facts: {services: {items: [{<<: *web, spec: {type: LoadBalancer, externalIPs: [198.51.100.7]}}]}}
    names: ["WARN a/web has 198.51.100.7 in spec.externalIPs, which is not announced", "metallb.io/loadBalancerIPs"]
    why: ["bad services: a/web has 198.51.100.7 in spec.externalIPs"]
  - id: external-ip-outside-the-pools
    exit: 0
    facts: {services: {items: [{<<: *web, spec: {type: LoadBalancer, externalIPs: [192.0.2.1]}}]}}
    why: ["note services: a/web has 192.0.2.1 in spec.externalIPs"]
  - id: gateway-with-its-own-class
    exit: 0
    facts: {services: {items: [{<<: *web, spec: {type: LoadBalancer, loadBalancerClass: gateway.nginx.org/nginx-gateway-controller}}]}}
    names: ["WARN a/web has an unmanaged VIP", "replace the Gateway's spec.addresses"]
    why: ["bad services: a/web has an unmanaged VIP"]
  - id: no-link-local-address
    exit: 1
    facts:
      configurationstates:
        items: [{status: {health: {node: n1, state: Degraded, faults: [{type: LinkDown, reason: NoLinkLocalAddress, message: interface eth0 has no IPv6 link-local address}]}}}]
    names: ["Fix: enable IPv6 link-local addressing"]
    why: ["bad node-health: node n1 is Degraded: interface eth0 has no IPv6 link-local address"]
  - id: errors-of-other-objects
    exit: 1
    facts:
      configurationstates:
        items: [{metadata: {name: controller}, status: {result: Invalid, errorSummary: other words,
                 errors: [{kind: IPAddressPool, name: q, message: bad}, {kind: BGPPeer, name: b, message: bad}, {kind: IPAddressPool, name: p, message: bad}]}}]
    why: ["warning configuration: controller reports: IPAddressPool p: bad"]
  - id: the-owner-reports-errors-of-other-objects
    exit: 1
    facts:
      configurationstates:
        items:
          - metadata: {name: speaker-n1}
            status: {result: Invalid, health: {node: n1, state: Up},
                     errors: [{kind: BGPPeer, name: b, message: bad}, {kind: BGPAdvertisement, name: c, message: bad},
                              {kind: L2Advertisement, name: d, message: bad}, {kind: BFDProfile, name: e, message: bad}, {message: cannot open a socket}]}
    why:
      - "warning configuration: speaker-n1 reports: L2Advertisement d: bad"
      - "warning configuration: speaker-n1 reports: cannot open a socket"
  - id: only-pod-on-a-dead-node-beside-an-excluded-node
    exit: 1
    facts: &only-pod-is-dead
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      nodes: {items: [*n1, {<<: *n2, metadata: {name: n2, labels: {node.kubernetes.io/exclude-from-external-load-balancers: ""}}}]}
      configurationstates: *n1-down
    why: &local-without-a-pod
      - "bad node-health: node n1 is Down"
      - "bad announced: a/web (198.51.100.1) is not announced: externalTrafficPolicy is Local"
  - id: only-pod-on-a-dead-node-whose-speaker-is-not-ready
    exit: 1
    facts: {<<: *only-pod-is-dead, pods: {items: [{<<: *speaker1, status: {phase: Running}}, *speaker2]}}
    why: *local-without-a-pod
  - id: only-pod-on-a-node-that-died-while-its-speaker-started
    exit: 1
    facts:
      <<: *only-pod-is-dead
      pods:
        items:
          - {<<: *speaker1, status: {phase: Running, containerStatuses: [{state: {running: {startedAt: "2025-12-31T23:59:00Z"}}}]}}
          - *speaker2
    why: *local-without-a-pod
  - id: only-pod-on-an-excluded-node
    exit: 1
    facts:
      <<: *only-pod-is-dead
      configurationstates: {items: []}
      servicel2statuses: {items: []}
      endpointslices: {items: [{<<: *slice, endpoints: [{addresses: [10.0.0.1], nodeName: n2, conditions: {ready: true}}]}]}
    names: ["Fix: kubectl label node n2 "]

  # A Service is red only if its clients fail.
  - id: one-of-two-sessions-down
    exit: 1
    facts: &one-session-down
      <<: *bgp
      bgppeers: {items: [&graceful {metadata: {name: tor, namespace: ns}, spec: &graceful-spec {myASN: 64512, peerASN: 64513, peerAddress: 192.0.2.1, enableGracefulRestart: true}}]}
      bgpsessions:
        items:
          - &n1-session-down {metadata: {name: n1-tor}, status: {node: n1, peer: tor, state: Down, lastError: closed}}
          - &n2-session-up {metadata: {name: n2-tor}, status: {node: n2, peer: tor, state: Established}}
    contains: "n2 to BGP peer tor  at least 10m"
    why: ["warning bgp-sessions: BGPPeer tor: session down on n1"]
  - id: first-of-two-advertisements-has-all-peers
    exit: 1
    facts:
      <<: *one-session-down
      bgpsessions: {items: [{metadata: {name: n3-tor}, status: {node: n3, peer: tor, state: Down, lastError: closed}}]}
      pods: {items: [*speaker1, *speaker2, {<<: *speaker2, metadata: {name: speaker-3}, spec: {nodeName: n3, containers: *speaker-containers}}]}
      bgpadvertisements:
        items: [{metadata: {name: a, namespace: ns}, spec: {}}, {metadata: {name: b, namespace: ns}, spec: {peers: [other]}}]
    why: ["warning bgp-sessions: BGPPeer tor: session down on n3"]
  - id: second-of-two-advertisements-names-the-peer
    exit: 1
    facts:
      <<: *one-session-down
      bgpsessions: {items: [{metadata: {name: n3-tor}, status: {node: n3, peer: tor, state: Down, lastError: closed}}]}
      pods: {items: [*speaker1, *speaker2, {<<: *speaker2, metadata: {name: speaker-3}, spec: {nodeName: n3, containers: *speaker-containers}}]}
      bgpadvertisements:
        items: [{metadata: {name: a, namespace: ns}, spec: {peers: [other]}}, {metadata: {name: b, namespace: ns}, spec: {peers: [tor]}}]
    why: ["warning bgp-sessions: BGPPeer tor: session down on n3"]

  # A finding marks only the Services that it affects.
  - id: session-down-beside-a-layer2-service
    exit: 1
    facts: &layer2-beside-bgp
      bgppeers: {items: [*graceful]}
      bgpsessions: {items: [*n1-session-down, *n2-session-up]}
    why: []
  - id: session-down-for-an-advertisement-of-another-pool
    exit: 1
    facts: {<<: *layer2-beside-bgp, bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {ipAddressPools: [q]}}]}}
    why: []
  - id: session-down-for-an-advertisement-of-other-services
    exit: 1
    facts: {<<: *layer2-beside-bgp, bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {serviceSelectors: [{matchLabels: {a: b}}]}}]}}
    why: []
  - id: session-down-for-an-advertisement-of-other-nodes
    exit: 1
    facts: {<<: *layer2-beside-bgp, bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {a: b}}]}}]}}
    why: []
  - id: session-down-for-an-advertisement-to-other-peers
    exit: 1
    facts: {<<: *layer2-beside-bgp, bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {peers: [other]}}]}}
    why: []
  - id: session-down-for-an-advertisement-that-is-only-in-the-speakers
    exit: 1
    facts: {<<: *layer2-beside-bgp, servicebgpstatuses: *routes}
    why: ["warning bgp-sessions: BGPPeer tor: session down on n1"]
  - id: session-of-the-other-family-down
    unaffected: true
    exit: 1
    facts:
      <<: *one-session-down
      bgppeers: {items: [*graceful, {metadata: {name: tor6, namespace: ns}, spec: {<<: *graceful-spec, peerAddress: "2001:db8:1::1"}}]}
      bgpsessions: {items: [*n2-session-up, {metadata: {name: n2-tor6}, status: {node: n2, peer: tor6, state: Down, lastError: closed}}]}
    why: []
  - id: session-down-on-a-node-without-a-local-pod
    unaffected: true
    exit: 1
    facts:
      <<: *one-session-down
      services: &local-web {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      endpointslices: &pod-on-n2 {items: [{<<: *slice, endpoints: [{addresses: [10.0.0.2], nodeName: n2}]}]}
      servicebgpstatuses: {items: [{metadata: {name: bgp-2}, status: {node: n2, serviceName: web, serviceNamespace: a, peers: [tor]}}]}
    why: []
  - id: layer2-faults-beside-a-bgp-service
    unaffected: true
    exit: 1
    facts:
      <<: *one-session-down
      bgpsessions: {items: [*n2-session-up]}
      configurationstates:
        items:
          - metadata: {name: speaker-n2}
            status: {result: Invalid, health: {node: n2, state: Up, imbalance: {vips: 7, fairShare: 2}},
                     errors: [{kind: Node, name: n2, message: cannot send}, {kind: L2Advertisement, name: d, message: bad}]}
    why: []
  - id: invalid-advertisement-and-an-unannounced-service
    exit: 1
    facts:
      l2advertisements: {items: []}
      servicel2statuses: {items: []}
      configurationstates: {items: [{metadata: {name: controller}, status: {result: Invalid, errors: [{kind: BGPAdvertisement, name: c, message: bad}]}}]}
    why: [bad announced, "warning configuration: controller reports: BGPAdvertisement c"]
  - id: dead-standby-node
    exit: 1
    facts: &dead-bystander {endpointslices: *pod-on-n2, servicel2statuses: *both-owners, configurationstates: *n1-down}
    why: ["warning node-health: node n1 is Down"]
  - id: dead-node-without-a-local-pod
    exit: 1
    facts: {<<: *dead-bystander, services: *local-web}
    why: []
  - id: dead-node-that-no-advertisement-selects
    exit: 1
    facts: &only-n2-is-selected
      <<: *dead-bystander
      nodes: {items: [*n1, {<<: *n2, metadata: {name: n2, labels: {a: b}}}]}
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {a: b}}]}}]}
    why: []
  - id: dead-node-with-a-pod-that-no-advertisement-selects
    exit: 1
    facts: {<<: *only-n2-is-selected, endpointslices: *pods-on-both}
    why: ["warning node-health: node n1 is Down"]

  - id: faulty-node-without-a-session
    exit: 1
    facts:
      <<: *one-session-down
      configurationstates: &n1-faulty {items: [{status: {health: {node: n1, state: Degraded, faults: [{type: DataPathFailed, message: x}]}}}]}
    why: ["warning node-health: node n1 is Degraded", "warning bgp-sessions: "]
  - id: faulty-node-with-a-session
    exit: 1
    facts: {<<: *one-session-down, configurationstates: *n1-faulty, bgpsessions: {items: [*n2-session-up]}}
    why: ["bad node-health: node n1 is Degraded"]
  - id: isolated-node-beside-a-healthy-one
    exit: 1
    facts:
      <<: *one-session-down
      bgpsessions: {items: [*n2-session-up]}
      configurationstates: {items: [{status: {health: {node: n1, state: Degraded, faults: [{type: Isolated, message: x}]}}}]}
    why: ["warning node-health: node n1 is Degraded"]
  - id: router-without-graceful-restart
    exit: 0
    facts:
      <<: *one-session-down
      bgpsessions: {items: [{metadata: {name: n1-tor}, status: {node: n1, peer: tor, state: Established, reason: NoGracefulRestart}}, *n2-session-up]}
    why: ["warning bgp-sessions: BGPPeer tor: the router does not offer graceful restart to n1:"]
  - id: only-session-of-one-family-down
    exit: 1
    facts:
      <<: *one-session-down
      services: {items: [{<<: *web, status: {loadBalancer: {ingress: [{ip: 198.51.100.1}, {ip: "2001:db8::1"}]}}}]}
      pools: {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8::/124"]}}]}
      bgppeers: {items: [*graceful, {metadata: {name: tor6, namespace: ns}, spec: {<<: *graceful-spec, peerAddress: "2001:db8:1::1"}}]}
      servicebgpstatuses: {items: [{metadata: {name: bgp-2}, status: {node: n2, serviceName: web, serviceNamespace: a, peers: [tor6, tor]}}]}
      bgpsessions: {items: [*n2-session-up, {metadata: {name: n2-tor6}, status: {node: n2, peer: tor6, state: Down, lastError: closed}}]}
    why:
      - "warning bgp-sessions: BGPPeer tor6: session down on n2"
      - "bad announced: a/web (2001:db8::1) is not announced: no IPv6 route is sent to BGPPeer tor6: closed"
  - id: all-sessions-down-for-a-vip-in-no-subnet
    exit: 1
    facts:
      <<: *one-session-down
      configurationstates: *other-subnet
      servicel2statuses: *on-all-interfaces
      l2advertisements: *all-pools
      bgpsessions: {items: [*n1-session-down, {metadata: {name: n2-tor}, status: {node: n2, peer: tor, state: Down, lastError: closed}}]}
    why: ["warning bgp-sessions: ", "bad announced: a/web (198.51.100.1) is in no node's subnet"]
  - id: no-strict-arp-on-nodes-that-ignore-arp
    exit: 0
    problems: 0
    facts:
      kube-proxy: &ipvs {data: {config.conf: "kind: KubeProxyConfiguration\nmode: ipvs\n"}}
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      configurationstates: {items: [&n1-ignores {status: {health: {node: n1, state: Up}}}, {status: {health: {node: n2, state: Up}}}]}
    why: []
  - id: no-strict-arp-on-a-node-without-a-report
    exit: 0
    facts: {kube-proxy: *ipvs, configurationstates: {items: [*n1-ignores]}}
    names: ["WARN mode ipvs without strictARP: n2 may reply", "Fix: kubectl metallb doctor --fix strict-arp"]
  - id: no-strict-arp-before-a-vip-is-announced
    exit: 1
    facts: {kube-proxy: *ipvs, configurationstates: {items: []}, servicel2statuses: {items: []}}
    contains: "WARN mode ipvs without strictARP"
  - id: no-strict-arp-without-speakers
    exit: 1
    facts: {kube-proxy: *ipvs, daemonsets: {items: []}}
    contains: "BAD  mode ipvs without strictARP: by default"
  - id: strict-arp-only-in-the-configmap
    exit: 1
    problems: 1
    facts: &not-restarted
      kube-proxy: {data: {config.conf: "kind: KubeProxyConfiguration\nmode: ipvs\nipvs: {strictARP: true}\n"}}
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      configurationstates:
        items:
          - &n1-replies {status: {health: {node: n1, state: Up, addressesInPools: [{address: 198.51.100.9, interface: kube-ipvs0}]}}}
          - status: {health: {node: n2, state: Up, addressesInPools: [{address: 198.51.100.1, interface: kube-ipvs0}]}}
    names: ["without strictARP on n1, n2:", "Run: kubectl -n kube-system rollout restart daemonset kube-proxy"]
    why: ["bad kube-proxy: IPVS without strictARP on n1, n2"]
  - id: no-strict-arp-on-the-owner
    exit: 1
    facts: {<<: *not-restarted, configurationstates: {items: [*n1-replies]}}
    why: ["warning kube-proxy: IPVS without strictARP on n1:"]
  - id: no-strict-arp-on-nodes-that-forward
    exit: 1
    facts: {<<: *not-restarted, services: {items: [*web]}}
    why: ["warning kube-proxy: IPVS without strictARP on n1, n2"]
  - id: no-strict-arp-on-a-node-that-no-advertisement-selects
    exit: 1
    facts:
      <<: *not-restarted
      services: {items: [*web]}
      nodes: {items: [{<<: *n1, metadata: {name: n1, labels: {a: b}}}, *n2]}
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {a: b}}]}}]}
    why: ["warning kube-proxy: IPVS without strictARP on n1, n2"]
  - id: no-strict-arp-with-an-ipv6-vip
    exit: 0
    facts:
      <<: *not-restarted
      pools: {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8::/124"]}}]}
      services:
        items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}, status: {loadBalancer: {ingress: [{ip: "2001:db8::1"}]}}}]
    why: []
  - id: no-strict-arp-with-a-bgp-vip
    exit: 0
    facts: {<<: [*not-restarted, *bgp], kube-proxy: *ipvs, bgpsessions: {items: []}}
  - id: no-strict-arp-anywhere
    exit: 1
    problems: 1
    facts: {<<: *not-restarted, kube-proxy: *ipvs}
    names: ["on n1, n2:", "Fix: kubectl metallb doctor --fix strict-arp"]
  - id: no-strict-arp-and-no-configmap
    exit: 1
    facts: {<<: *not-restarted, kube-proxy: null}
    names: ["on n1, n2:", "Fix: enable strictARP in kube-proxy's settings"]
  - id: ipvs-interface-left-in-another-mode
    exit: 1
    facts: {<<: *not-restarted, kube-proxy: {data: {config.conf: "kind: KubeProxyConfiguration\nmode: iptables\n"}}}
    names: ["delete the interface kube-ipvs0"]

  # results of why --probe that the cluster test cannot produce reliably
  - id: probe-one-of-several-pods-fails
    exit: 1
    facts:
      connections: &partial-outage
        service: a/web
        kubelets: [{address: 192.0.2.1, result: connected, connected: 3}]
        ports:
          - {protocol: TCP, address: 198.51.100.1, port: 80, nodePort: 30080, result: no reply, connected: 13, failed: 7,
             nodePorts: [{node: n1, address: 192.0.2.1, result: no reply, connected: 2, failed: 1}]}
    why: ["bad probe: connecting to 198.51.100.1:80 fails (no reply) in 7 of 20 attempts: one of several pods"]
  - id: probe-one-of-several-local-pods-fails
    exit: 1
    facts: {connections: *partial-outage, services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}}
    why: ["bad probe: connecting to 198.51.100.1:80 fails (no reply) in 7 of 20 attempts, and so does the NodePort on n1"]
  - id: probe-without-a-node-ip-of-the-family
    exit: 1
    facts:
      connections:
        service: a/web
        ports: [&failed-port {protocol: TCP, address: 198.51.100.1, port: 80, nodePort: 30080, result: no reply, failed: 20}]
    names: ["the nodes list no IP of this family"]
  - id: probe-fails-on-an-ipvs-node
    exit: 1
    facts: {connections: {service: a/web, ports: [{<<: *failed-port, source: 198.51.100.1}]}}
    names: &on-a-node ["in 20 of 20 attempts, but this machine is a node", "Fix: run the probe on a machine outside the cluster"]
  - id: probe-fails-on-a-node-without-a-route
    exit: 1
    facts:
      nodes: {items: [*n1, {<<: *n2, status: {addresses: [{type: InternalIP, address: 192.0.2.2}], conditions: [{type: Ready, status: "True"}]}}]}
      connections: {service: a/web, ports: [{<<: *failed-port, nodePorts: [{node: n1, source: 192.0.2.2, result: connected, connected: 3}]}]}
    names: *on-a-node
  - id: probe-from-outside-the-source-ranges
    exit: 1
    facts:
      services: {items: [{<<: *web, spec: {type: LoadBalancer, loadBalancerSourceRanges: ["2001:db8::/32", " 203.0.113.0/24"]}}]}
      connections: {service: a/web, ports: [&dropped {<<: *failed-port, source: 192.0.2.9, nodePorts: [{node: n1, result: connected, connected: 3}]}]}
    names: ["spec.loadBalancerSourceRanges does not include 192.0.2.9"]
  - id: probe-from-inside-the-source-ranges
    exit: 1
    facts:
      services: {items: [{<<: *web, spec: {type: LoadBalancer, loadBalancerSourceRanges: [203.0.113.0/24, " 192.0.2.0/24"]}}]}
      connections: {service: a/web, ports: [*dropped]}
    names: ["which leaves the network before the node, or the node's rules for this VIP"]
  - id: probe-without-the-speakers-reports
    exit: 1
    facts: {servicel2statuses: forbidden, connections: {service: a/web, ports: [{<<: *dropped, nodePorts: null}]}}
    names: ["the announcing nodes are unknown"]
  - id: probe-without-a-socket
    exit: 0
    facts: {connections: {service: a/web, ports: [{protocol: TCP, address: "2001:db8::1", port: 80}]}}
    why: ["unknown probe: cannot open a socket to test [2001:db8::1]:80"]

  # no failures
  - id: new-vip
    exit: 0
    facts:
      servicel2statuses: {items: []}
      services: {items: [{<<: *web, metadata: {name: web, namespace: a, creationTimestamp: "2025-12-31T23:59:58Z"}}]}
    why: &not-yet ["waiting announced: a/web (198.51.100.1) is not announced yet"]
  - id: new-vip-without-an-advertisement
    exit: 1
    facts:
      servicel2statuses: {items: []}
      l2advertisements: {items: []}
      services: {items: [{<<: *web, metadata: {name: web, namespace: a, creationTimestamp: "2025-12-31T23:59:58Z"}}]}
  - id: first-pod-just-became-ready
    exit: 0
    facts:
      servicel2statuses: {items: []}
      endpointslices:
        items:
          - <<: *slice
            metadata: {name: web-1, namespace: a, labels: {kubernetes.io/service-name: web},
                       annotations: {endpoints.kubernetes.io/last-change-trigger-time: "2025-12-31T23:59:58Z"}}
    why: *not-yet
  - id: readiness-probe-is-pending
    exit: 0
    facts: &probe-pending
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 1, numberReady: 0}}]}
      pods: {items: [{<<: *speaker1, status: {phase: Running, containerStatuses: [{state: {running: {startedAt: "2025-12-31T23:59:30Z"}}}]}}]}
    contains: "1  n1  "
    why: []
  - id: readiness-probe-is-pending-beside-the-only-pod
    exit: 0
    facts:
      pods: {items: [{<<: *speaker1, status: {phase: Running, containerStatuses: [{state: {running: {startedAt: "2025-12-31T23:59:30Z"}}}]}}, *speaker2]}
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      servicel2statuses: {items: []}
    contains: "speakers  1 of 2 Ready" # The DaemonSet's status lags behind.
    why: *late
  - id: session-of-a-new-speaker-is-not-up-yet
    exit: 0
    facts: &new-speaker
      <<: [*probe-pending, *bgp]
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
      bgpsessions: {items: [{metadata: {name: n1-tor}, status: {node: n1, peer: tor, state: Connecting, lastTransitionTime: "2025-12-31T23:59:55Z"}}]}
    why: ["waiting bgp-sessions: BGPPeer tor: session down on n1", "waiting announced: a/web has no current report"]
  - id: router-ignores-a-new-speaker
    exit: 1
    facts:
      <<: *new-speaker
      bgpsessions: {items: [{metadata: {name: n1-tor}, status: {node: n1, peer: tor, state: Connecting, lastTransitionTime: "2025-12-31T23:59:35Z"}}]}
    names: ["BAD BGPPeer tor: session down on n1: not connected yet"]
    contains: NOT ANNOUNCED

  # A stalled migration: the new speaker on n1 has no image, and n2 still runs MetalLB's.
  - id: metallbs-speaker-may-announce
    exit: 1
    facts: &stalled-migration
      daemonsets: {items: [&half-migrated {<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 1}}]}
      pods:
        items:
          - &without-image {<<: *speaker1, status: {phase: Pending, containerStatuses: [{state: {waiting: {reason: ErrImagePull}}}]}}
          - {<<: *speaker2, spec: {nodeName: n2, containers: [{image: quay.io/metallb/speaker}]}}
      servicel2statuses: {items: []}
    why: &may-be-announced [warning workloads, "unknown announced: a/web (198.51.100.1) may be announced by MetalLB's speaker on n2"]
  - id: status-of-metallbs-speaker-is-no-longer-updated
    exit: 1
    facts:
      <<: *stalled-migration
      servicel2statuses: {items: [{<<: *by1, status: {node: n2, serviceName: web, serviceNamespace: a}}]}
    why: *may-be-announced
  - id: metallbs-speaker-has-no-local-pod
    exit: 1
    facts: &only-on-n1
      <<: *stalled-migration
      services: {items: [{<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
    contains: NOT ANNOUNCED
  - id: metallbs-speaker-has-no-advertisement
    exit: 1
    facts: {<<: *stalled-migration, l2advertisements: {items: []}}
    contains: NOT ANNOUNCED
  - id: frr-k8s-may-announce
    exit: 1
    facts:
      <<: [{daemonsets: {items: [*half-migrated, &frr-k8s {metadata: {name: metallb-frr-k8s, namespace: ns}}]}, servicebgpstatuses: {items: []}, bgpsessions: {items: []}}, *only-on-n1, *bgp]
    why: [warning workloads, "unknown announced: a/web (198.51.100.1) may be announced by frr-k8s on n1"]
  - id: frr-k8s-announces-no-layer-2-vip
    exit: 1
    facts: {<<: *only-on-n1, daemonsets: {items: [*half-migrated, *frr-k8s]}, bgppeers: *peers}
    contains: NOT ANNOUNCED
  - id: frr-k8s-has-handed-over-a-refused-session
    exit: 1
    facts:
      <<: *new-speaker
      daemonsets: {items: [*half-migrated, *frr-k8s]}
      bgpsessions: {items: [{metadata: {name: n1-tor}, status: {node: n1, peer: tor, state: Down, lastError: connection refused}}]}
    contains: NOT ANNOUNCED
  - id: readiness-probe-never-passes
    exit: 1
    facts:
      <<: *probe-pending
      pods: {items: [{<<: *speaker1, status: {phase: Running, containerStatuses: [{state: {running: {startedAt: "2025-12-31T23:55:00Z"}}}]}}]}
  - id: no-ready-pod
    exit: 0
    why: ["bad services: a/web is not announced: the Service has neither"]
    facts: {endpointslices: {items: []}, servicel2statuses: {items: []}}
    text: |
      speakers  2 of 2 Ready
      leader    controller-1
      version   0.1.0
      pool      p: 15 IPv4 and 0 IPv6 addresses free

      not announced because no pod is ready:
        a/web
  - id: another-class
    exit: 0
    facts:
      services:
        items:
          - metadata: {name: web, namespace: a}
            spec: {type: LoadBalancer, loadBalancerClass: x.y/z}
            status: {loadBalancer: {ingress: [{ip: 192.0.2.1}]}}
    names: [speakers 2 of 2 Ready]
  - id: some-permissions-missing
    exit: 2
    facts: {deployments: "deployments.apps is forbidden", events: "events is forbidden"}
    names: ["? no permission to read deployments", speakers 2 of 2 Ready]
  - id: configuration-not-readable
    exit: 2
    facts: {servicel2statuses: {items: []}, l2advertisements: forbidden}
    why:
      - "unknown permissions: no permission to read l2advertisements"
      - "unknown announced: a/web (198.51.100.1) is not announced: the cause is unknown"
  - id: service-outside-the-sample
    exit: 2
    facts: {<<: *one-session-down, bgpsessions: {items: []}, servicebgpstatuses: {truncated: true, items: []}}
    names: ["? announced: not checked: there are too many ServiceBGPStatuses to read those of a/web"]
  - id: service-outside-the-sample-has-no-status
    exit: 1
    facts: {<<: *one-session-down, bgpsessions: {items: []}, servicebgpstatuses: {truncated: true, completeFor: {a/web: true}, items: []}}
    names: ["BAD a/web (198.51.100.1) is not announced"]
  - id: service-in-the-sample
    exit: 0
    facts: {<<: *one-session-down, bgpsessions: {items: []}, servicebgpstatuses: {<<: *routes, truncated: true}}
    why: []
  - id: second-vip-outside-the-sample
    exit: 2
    facts:
      <<: *one-session-down
      services: {items: [{<<: *web, status: {loadBalancer: {ingress: [{ip: 198.51.100.1}, {ip: "2001:db8::1"}]}}}]}
      pools: {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8::/124"]}}]}
      bgpsessions: {items: []}
      servicebgpstatuses: {<<: *routes, truncated: true}
    why: ["unknown announced: not checked: there are too many"]
  - id: request-fails
    exit: 2
    facts: {configurationstates: timeout}
    why: ["unknown node-health: not checked: timeout"]
  - id: pods-not-readable
    exit: 2
    facts: {pods: "pods is forbidden", servicel2statuses: {items: []}, l2advertisements: {items: []}}
    names: [no L2Advertisement or BGPAdvertisement selects pool p]
  - id: most-permissions-missing
    exit: 2
    facts: {services: "services is forbidden", lease: "leases is forbidden"}
    names: ["? no permission to read lease, services", "Fix: ask an administrator for get, list and watch permissions", "metallb-system:viewer (Helm: RELEASE:viewer)"]

  - id: pod-security-rejects-speakers
    exit: 1
    facts: &rejected
      daemonsets: {items: [{<<: *speakers, status: {desiredNumberScheduled: 2, numberReady: 0}}]}
      pods: {items: []}
      events:
        items:
          - {reason: FailedCreate, involvedObject: {kind: DaemonSet, name: speaker}, lastTimestamp: "2025-12-31T23:50:00Z",
             message: 'Error creating: pods "speaker-x" is forbidden: violates PodSecurity "baseline:latest": host namespaces'}
    names: ["BAD speaker pods cannot be created: Error creating", "kubectl label --overwrite namespace ns pod-security"]
  - id: net-admin-denied
    exit: 1
    facts:
      <<: *rejected
      daemonsets:
        items:
          - <<: *speakers
            spec:
              template:
                spec:
                  containers:
                    - {command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}], securityContext: {capabilities: {add: [NET_ADMIN]}}}
            status: {desiredNumberScheduled: 2, numberReady: 0}
      events: {items: []}
      admission: {kind: Pod, message: not here, admittedWithout: true}
    names: ["BAD speaker pods cannot be created: not here", "set dataPlane.enabled: false"]
  - id: no-privileges-for-a-tenant-that-imitates-the-installation
    exit: 1
    facts: {<<: *rejected, metallbs: null, configurationstates: null}
    names: ["Fix: check that an administrator installed"]
  - id: pod-created-after-the-rejection
    exit: 1
    facts:
      <<: *rejected
      pods: {items: [{<<: *speaker1, metadata: {name: speaker-1, creationTimestamp: "2025-12-31T23:55:00Z"}}]}
    names: ["BAD 0 of 2 speaker pods are Ready"]

  - id: tenant-workloads-cannot-pose-as-an-outage
    exit: 0
    facts:
      daemonsets:
        items:
          - *speakers
          - {metadata: {name: x, namespace: t}, spec: {template: {spec: {containers: [{image: metallb/speaker}, {image: openelb}]}}}}
    names: ["WARN MetalLB's speaker is also running: t/x"]
  - id: external-ip-conflicts
    exit: 0
    facts:
      services:
        items:
          - {<<: *web, spec: {type: LoadBalancer, externalIPs: [198.51.100.1]}}
          - {metadata: {name: x, namespace: t}, spec: {externalIPs: [203.0.113.1, 198.51.100.001, 198.51.100.1]}}
          - {metadata: {name: z, namespace: t}, spec: {externalIPs: [198.51.100.1]}}
    names: ["WARN a/web has an IP conflict: the load balancer IP is also in spec.externalIPs of t/x, t/z", "Fix: remove the IPs from"]
  - id: external-ips-exhaust-a-pool
    exit: 1
    facts:
      services:
        items:
          - metadata: {name: web, namespace: a}
            spec: {type: LoadBalancer}
            status:
              conditions:
                - {type: metallb.io/Allocated, status: "False", reason: BlockedByExternalIPs, message: "pool p: 16 of 16 IPv4 in use (16 in spec.externalIPs of t/x)"}
    names: ["spec.externalIPs of t/x", "Fix: remove the IPs from"]
  - id: tenant-text-is-escaped-and-cannot-pose-as-an-outage
    exit: 0
    facts:
      services:
        items:
          - metadata: {name: web, namespace: a, annotations: {metallb.io/address-pool: "\e[2J\n in use"}}
            spec: {type: LoadBalancer}
            status: {conditions: [{type: metallb.io/Allocated, status: "False", reason: NoMatchingPool, message: "pool \e[2J\n in use does not exist"}]}
    names: ['WARN a/web has no external IP: pool \u001b[2J\n in use does not exist']

  - id: ipv6-service-with-only-an-ipv4-peer
    exit: 1
    facts:
      <<: *bgp
      bgpsessions: {items: []}
      pools: {items: [{<<: *pool, spec: {addresses: ["2001:db8::/120"]}}]}
      services: {items: [{<<: *web, status: {loadBalancer: {ingress: [{ip: "2001:db8::1"}]}}}]}
    names: ["a/web (2001:db8::1) is not announced: no IPv6 route is sent to BGPPeer tor", "Fix: set spec.dualStackAddressFamily"]
  - id: no-node-can-write-its-frrconfiguration
    exit: 1
    facts: &unwritten
      <<: *bgp
      bgpsessions: {items: []}
      daemonsets: &with-frr-k8s
        items:
          - <<: *speakers
            spec: {template: {spec: {containers: [{command: [/speaker], env: &frr-k8s-env [{name: METALLB_PASSWORDS_SECRET, value: p}, {name: METALLB_BGP_TYPE, value: frr-k8s}]}]}}}
      configurationstates:
        items:
          - &unwritten1
            metadata: {name: speaker-n1}
            status: {result: Invalid, health: {node: n1, state: Up}, errors: &write-errors [{kind: BGPPeer, name: tor, message: rejected}]}
          - metadata: {name: speaker-n2}
            status: {result: Invalid, health: {node: n2, state: Up}, errors: *write-errors}
    contains: NOT ANNOUNCED
    why:
      - "note bgp-sessions: BGPPeer tor: session not checked"
      - note bgp-sessions
      - "bad announced: a/web (198.51.100.1) is not announced: no IPv4 route is sent to BGPPeer tor: rejected"
      - bad configuration
  - id: one-node-cannot-write-its-frrconfiguration
    exit: 1
    facts: {<<: *unwritten, configurationstates: {items: [*unwritten1]}}
    contains: n2 to BGP peer tor
    why: ["note bgp-sessions: BGPPeer tor: session not checked", note bgp-sessions, warning configuration]
  - id: each-node-has-its-own-peer
    exit: 0
    facts:
      <<: *bgp
      bgpsessions: {items: []}
      bgppeers:
        items:
          - {metadata: {name: a, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1}}
          - {metadata: {name: b, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.2}}
      servicebgpstatuses:
        items:
          - {metadata: {name: bgp-1, namespace: ns}, status: {node: n1, serviceName: web, serviceNamespace: a, peers: [b]}}
          - {metadata: {name: bgp-2, namespace: ns}, status: {node: n2, serviceName: web, serviceNamespace: a, peers: [a]}}
    contains: "2 nodes to BGP peers a, b\n"
  - id: many-peers
    exit: 0
    facts:
      <<: *bgp
      bgpsessions: {items: []}
      servicebgpstatuses:
        items:
          - {metadata: {name: bgp-1, namespace: ns}, status: {node: n1, serviceName: web, serviceNamespace: a, peers: [a, b, tor]}}
          - {metadata: {name: bgp-2, namespace: ns}, status: {node: n2, serviceName: web, serviceNamespace: a, peers: [c, d, tor]}}
    contains: "2 nodes to 5 BGP peers\n"

  # Service a/old has the same VIP, and its owner n1 is not eligible for a/web.
  - id: served-by-the-owner-of-a-shared-ip
    exit: 0
    facts: &shared
      nodes: {items: [*n1, {<<: *n2, metadata: {name: n2, labels: {rack: b}}}]}
      services: {items: [&old {<<: *web, metadata: {name: old, namespace: a, uid: u0, labels: {age: old}}}, *web]}
      endpointslices:
        items:
          - &old-slice {<<: *slice, metadata: {name: old-1, namespace: a, labels: {kubernetes.io/service-name: old}}}
          - {<<: *slice, endpoints: [{addresses: [10.0.0.2], nodeName: n2, conditions: {ready: true}}]}
      l2advertisements:
        items:
          - {metadata: {name: old, namespace: ns}, spec: {serviceSelectors: &only-old [{matchLabels: {age: old}}]}}
          - {metadata: {name: l2, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {rack: b}}]}}
      servicel2statuses: {items: [{<<: *by1, status: {node: n1, serviceName: old, serviceNamespace: a}}]}
    contains: "a/web    198.51.100.1  n1 "
    why: ["warning announced: a/web (198.51.100.1) is announced by node n1 only because it shares the IP of another Service (a/old): the node is not"]
  - id: owner-of-a-shared-ip-has-no-local-pod
    exit: 1
    facts:
      <<: *shared
      services: {items: [*old, {<<: *web, spec: {type: LoadBalancer, externalTrafficPolicy: Local}}]}
    why: ["bad announced: a/web (198.51.100.1) is announced by node n1 only because it shares the IP of another Service (a/old): externalTrafficPolicy"]
  - id: only-one-of-two-vips-is-shared
    exit: 1
    facts:
      <<: *shared
      pools: {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8::/120"]}}]}
      services: {items: [*old, {<<: *web, status: {loadBalancer: {ingress: [{ip: "2001:db8::1"}, {ip: 198.51.100.1}]}}}]}
      l2advertisements: {items: [{metadata: {name: old, namespace: ns}, spec: {serviceSelectors: *only-old}}]}
    why:
      - "bad announced: a/web (2001:db8::1) is not announced: no advertisement selects both"
      - "warning announced: a/web (198.51.100.1) is announced by node n1 only because"
  - id: both-vips-are-shared
    exit: 0
    facts:
      <<: *shared
      pools: {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8::/120"]}}]}
      services: {items: [{<<: *old, status: &both-vips {loadBalancer: {ingress: [{ip: 198.51.100.1}, {ip: "2001:db8::1"}]}}}, {<<: *web, status: *both-vips}]}
      l2advertisements: {items: [{metadata: {name: old, namespace: ns}, spec: {serviceSelectors: *only-old}}]}
    why: ["warning announced: a/web (198.51.100.1) is announced by node n1 only because"]
  - id: sharer-without-a-pod
    exit: 0
    facts: {<<: *shared, endpointslices: {items: [*old-slice]}}
    contains: "no pod is ready:\n  a/web"
  - id: eligible-owner-of-a-shared-ip-has-not-reported-the-sharer
    exit: 1
    facts: {<<: *shared, l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {}}]}}
    why: ["bad announced: a/web (198.51.100.1) is not announced: eligible speakers exist"]
  - id: served-by-the-route-of-a-shared-ip
    exit: 0
    facts:
      <<: [{bgpsessions: {items: []}, bgpadvertisements: {items: [{metadata: {name: b, namespace: ns}, spec: {serviceSelectors: *only-old}}]}}, *bgp, *shared]
      servicebgpstatuses: {items: [{metadata: {name: bgp-1, namespace: ns}, status: {node: n1, serviceName: old, serviceNamespace: a, peers: [tor]}}]}
    names: ["WARN a/web (198.51.100.1) is announced by node n1 only because it shares the IP of another Service (a/old)"]

  # Service a/web has two VIPs, and n1 reports announcing it.
  - id: both-vips-are-announced
    exit: 0
    facts: &two-vips
      pools: {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8::/120"]}}]}
      services: {items: [{<<: *web, status: {loadBalancer: {ingress: [{ip: 198.51.100.1}, {ip: "2001:db8::1"}]}}}]}
    why: []
  - id: one-of-two-vips-is-the-gateway
    exit: 1
    facts: {<<: *two-vips, configurationstates: {items: [{status: {health: {node: n1, state: Up, defaultGateways: [198.51.100.1]}}}]}}
    why: ["bad announced: a/web (198.51.100.1) is not announced: 198.51.100.1 is the nodes' default gateway"]
  - id: another-node-announces-the-vip-that-is-a-gateway
    exit: 0
    facts:
      <<: *two-vips
      configurationstates: {items: [{status: {health: {node: n1, state: Up, defaultGateways: [198.51.100.1]}}}]}
      servicel2statuses: {items: [*by1, {metadata: {name: l2-2, namespace: ns}, status: {node: n2, serviceName: web, serviceNamespace: a}}]}
  - id: one-of-two-vips-is-in-use
    exit: 1
    facts:
      <<: *two-vips
      configurationstates: {items: [{status: {health: {node: n1, state: Up, vipFaults: [{ip: "2001:db8::1", reason: AddressInUse, message: by a host}]}}}]}
    why: ["bad announced: a/web (2001:db8::1) is not announced: address in use: by a host"]
  - id: no-node-is-eligible-for-one-of-two-vips
    exit: 1
    facts:
      <<: *two-vips
      pools: {items: [*pool, {metadata: {name: six, namespace: ns}, spec: {addresses: ["2001:db8::/120"]}}]}
      l2advertisements:
        items:
          - {metadata: {name: four, namespace: ns}, spec: {ipAddressPools: [p]}}
          - {metadata: {name: six, namespace: ns}, spec: {ipAddressPools: [six], nodeSelectors: [{matchLabels: {rack: z}}]}}
    why: ["bad announced: a/web (2001:db8::1) is not announced: no advertisement selects both"]
  - id: report-of-two-vips-lags-behind-the-configuration
    exit: 0
    facts: {<<: *two-vips, l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {nodeSelectors: [{matchLabels: {rack: z}}]}}]}}
  - id: only-bgp-announces-a-vip-that-is-in-use
    exit: 0
    facts:
      <<: *bgp
      bgpsessions: {items: []}
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {}}]}
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, subnets: [198.51.100.0/24], vipFaults: [{ip: 198.51.100.1, reason: AddressInUse, message: by a host}]}}}]
    names: ["may be unreachable from its subnet", "address in use: by a host", "Fix: give the Service another IP"]

  - id: frr-k8s-sessions-are-up
    exit: 0
    facts: &frr-k8s-up
      <<: *bgp
      bgppeers: {items: [{metadata: {name: tor, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, enableGracefulRestart: true}}]}
      bgpsessions: {items: []}
      daemonsets: *with-frr-k8s
      bgpsessionstates:
        items:
          - &up1 {metadata: {namespace: ns}, status: {node: n1, peer: 192.0.2.1, bgpStatus: Established, bfdStatus: N/A}}
          - &up2 {metadata: {namespace: ns}, status: {node: n2, peer: 192.0.2.1, bgpStatus: Established, bfdStatus: N/A}}
    contains: "BGP       2 of 2 sessions up\n"
    why: []
  - id: frr-k8s-sessions-are-down
    exit: 1
    facts:
      <<: *frr-k8s-up
      bgpsessionstates:
        items:
          - &down1 {metadata: {namespace: ns}, status: {node: n1, peer: 192.0.2.1, bgpStatus: Active}}
          - {metadata: {namespace: ns}, status: {node: n2, peer: 192.0.2.1, bgpStatus: Active}}
    contains: NOT ANNOUNCED
    why: ["bad bgp-sessions: BGPPeer tor: session down on n1, n2: frr-k8s reports the state Active", bad announced]
  - id: one-frr-k8s-session-is-down
    exit: 1
    facts: {<<: *frr-k8s-up, bgpsessionstates: {items: [*down1, *up2]}}
    contains: n2 to BGP peer tor
    why: ["warning bgp-sessions: BGPPeer tor: session down on n1: "]
  - id: frr-k8s-has-other-sessions
    exit: 0
    facts:
      <<: *frr-k8s-up
      bgpsessionstates:
        items:
          - *up1
          - *up2
          - {metadata: {namespace: ns}, status: {node: n1, peer: 192.0.2.10, bgpStatus: Active}}
          - {metadata: {namespace: ns}, status: {node: n1, peer: 192.0.2.1, vrf: red, bgpStatus: Active}}
          - {metadata: {namespace: ns}, status: {node: n3, peer: 192.0.2.1, bgpStatus: Active}}
          - {<<: *down1, metadata: {namespace: tenant}}
    contains: "BGP       2 of 2 sessions up\n"
  - id: frr-k8s-has-another-session-on-an-unselected-node
    exit: 0
    facts:
      <<: *frr-k8s-up
      nodes: {items: [*n1, {<<: *n2, metadata: {name: n2, labels: {rack: b}}}]}
      bgppeers: {items: [{metadata: {name: tor, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, nodeSelectors: [{matchLabels: {rack: b}}]}}]}
      bgpsessionstates: {items: [*down1, *up2]}
    contains: "BGP       1 of 1 sessions up\n"
  - id: frr-k8s-sessions-with-a-built-in-backend
    exit: 0
    facts: {<<: *bgp, bgpsessions: {items: []}, bgpsessionstates: {items: [*down1]}}
    contains: 2 nodes to BGP peer tor
  - id: frr-k8s-in-another-namespace-with-ipv6-an-interface-and-vrfs
    exit: 0
    facts:
      <<: *frr-k8s-up
      daemonsets: &frr-k8s-elsewhere
        items: [{<<: *speakers, spec: {template: {spec: {containers: [{command: [/speaker], args: [--frrk8s-namespace=frr], env: *frr-k8s-env}]}}}}]
      pods: {items: [*speaker1]}
      bgppeers:
        items:
          - {metadata: {name: tor, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, vrf: red}}
          - {metadata: {name: six, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: "2001:DB8::a"}}
          - {metadata: {name: link, namespace: ns}, spec: {myASN: 1, peerASN: 2, interface: eth1}}
          - {metadata: {name: main, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.2, vrf: default}}
      bgpsessionstates:
        items:
          - {metadata: {namespace: frr}, status: {node: n1, peer: 192.0.2.1, vrf: red, bgpStatus: Established}}
          - {metadata: {namespace: frr}, status: {node: n1, peer: 2001-0db8-0000-0000-0000-0000-0000-000a, bgpStatus: Established}}
          - {metadata: {namespace: frr}, status: {node: n1, peer: eth1, bgpStatus: Established}}
          - {metadata: {namespace: frr}, status: {node: n1, peer: 192.0.2.2, bgpStatus: Established}}
    contains: "BGP       4 of 4 sessions up\n"
  - id: frr-k8s-reports-bfd-as-down
    exit: 0
    facts:
      <<: *frr-k8s-up
      bfdprofiles: {items: [{metadata: {name: fast, namespace: ns}, spec: {}}]}
      bgppeers: {items: [{metadata: {name: tor, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, bfdProfile: fast, enableGracefulRestart: true}}]}
      bgpsessionstates:
        items:
          - {metadata: {namespace: ns}, status: {node: n1, peer: 192.0.2.1, bgpStatus: Established, bfdStatus: Down}}
          - {metadata: {namespace: ns}, status: {node: n2, peer: 192.0.2.1, bgpStatus: Established, bfdStatus: Up}}
    why: ["warning bgp-sessions: BGPPeer tor: BGP is up, but BFD is not, on n1: "]
  - id: frr-k8s-reports-only-one-node
    exit: 0
    facts: {<<: *frr-k8s-up, bgpsessionstates: {items: [*up1, {metadata: {namespace: ns}, status: {node: n2, peer: 192.0.2.1}}]}}
    contains: "BGP       1 of 2 sessions up, 1 not checked\n"
    why: ["note bgp-sessions: BGPPeer tor: session not checked on n2: no Ready frr-k8s pod in namespace ns reports it"]
  - id: frr-k8s-pod-has-stopped
    exit: 1
    facts:
      <<: *frr-k8s-up
      pods:
        items:
          - *speaker1
          - *speaker2
          - &frr1 {metadata: {name: frr-1}, spec: {nodeName: n1, containers: [{name: frr}]}, status: {conditions: [{type: Ready, status: "True"}]}}
          - &frr2 {metadata: {name: frr-2}, spec: {nodeName: n2, containers: [{name: frr}]}, status: {conditions: [{type: Ready, status: "False"}]}}
    contains: "BGP       1 of 2 sessions up"
    why: ["warning bgp-sessions: BGPPeer tor: session down on n2: the frr-k8s pod is not Ready"]
  - id: frr-k8s-pod-is-starting
    exit: 0
    facts: {<<: *frr-k8s-up, pods: {items: [*speaker1, *speaker2, *frr1, {<<: *frr2, metadata: {name: frr-2, creationTimestamp: "2025-12-31T23:59:50Z"}}]}}
    why: ["note bgp-sessions: BGPPeer tor: session not checked on n2: "]
  - id: frr-k8s-pod-has-been-replaced
    exit: 0
    facts: {<<: *frr-k8s-up, pods: {items: [*speaker1, *speaker2, *frr1, {<<: *frr1, spec: {nodeName: n2, containers: [{name: frr}]}}, *frr2]}}
    why: []
  - id: frr-k8s-has-no-pod-on-a-node
    exit: 1
    facts: {<<: *frr-k8s-up, pods: {items: [*speaker1, *speaker2, *frr1]}}
    why: ["warning bgp-sessions: BGPPeer tor: session down on n2: frr-k8s has no pod"]
  - id: frr-k8s-fails-in-another-namespace
    exit: 1
    facts: &frr-k8s-fails-elsewhere
      <<: *frr-k8s-up
      daemonsets: *frr-k8s-elsewhere
      bgpsessionstates: {items: [{<<: *up1, metadata: {namespace: frr}}, {<<: *up2, metadata: {namespace: frr}}]}
      frr-k8s-pods: {items: [{<<: *frr2, spec: {nodeName: n1, containers: [{name: frr}]}}, *frr2]}
    contains: NOT ANNOUNCED
    why: ["bad bgp-sessions: BGPPeer tor: session down on n1, n2: the frr-k8s pod is not Ready", bad announced]
  - id: frr-k8s-pods-are-unreadable
    exit: 2
    facts: {<<: *frr-k8s-fails-elsewhere, frr-k8s-pods: forbidden}
    why: ["unknown permissions: no permission to read frr-k8s-pods", "note bgp-sessions: BGPPeer tor: session not checked on n1, n2: forbidden"]
  - id: another-frr-k8s-fails
    exit: 0
    facts: {<<: *frr-k8s-fails-elsewhere, frr-k8s-pods: {items: [*frr1, {<<: *frr1, spec: {nodeName: n2, containers: [{name: frr}]}}]}, pods: {items: [*speaker1, *speaker2, *frr2]}}
    why: []
  - id: frr-k8s-has-no-crd-for-its-sessions
    exit: 0
    facts: {<<: *frr-k8s-up, bgpsessionstates: null}
    contains: "BGP       2 sessions not checked\n"
  - id: frr-k8s-sessions-are-unreadable
    exit: 0
    facts: {<<: *frr-k8s-up, bgpsessionstates: forbidden}
    contains: "BGP       2 sessions not checked\n"
    why: ["note bgp-sessions: BGPPeer tor: session not checked on n1, n2: forbidden"]
  - id: advertisement-names-no-peer
    exit: 1
    facts:
      <<: *bgp
      bgpsessions: {items: []}
      servicebgpstatuses: {items: []}
      bgpadvertisements: {items: [{metadata: {name: all, namespace: ns}, spec: {peers: [top]}}]}
    names: ["its BGPAdvertisements select no BGPPeer", "Fix: check spec.peers"]

  - id: default-bypass-unavailable
    exit: 0
    problems: 0
    facts:
      configurationstates:
        items:
          - metadata: {name: speaker-n1, labels: {metallb.io/node-name: n1}}
            status: {result: Valid, unavailableFeatures: [{feature: DefaultBypass, message: eBPF}]}
  - id: kernel-lacks-an-option
    exit: 1
    facts:
      configurationstates:
        items:
          - metadata: &state-of-n1 {name: speaker-n1, labels: {metallb.io/node-name: n1}}
            status:
              result: Invalid
              errorSummary: "configuration error: connections are not preserved when a VIP moves: no CONFIG_NFT_DUP_IPV4"
              unavailableFeatures: [{feature: KeepConnections, message: no CONFIG_NFT_DUP_IPV4}]
    names: ["n1: connections are not preserved when a VIP moves: no CONFIG_NFT_DUP_IPV4", "unset dataPlane.keepConnections"]
    why: ["warning data-plane: n1: connections are not preserved"]

  - id: owner-without-return-gateway
    exit: 1
    facts:
      pools: &pool-with-gateway {items: [{<<: *pool, spec: {addresses: [198.51.100.0/28, "2001:db8::/124"], returnGateways: [192.0.2.254, "2001:db8:1::1"]}}]}
      configurationstates:
        items:
          - metadata: *state-of-n1
            status: &off-link {unavailableFeatures: [{feature: ReturnGateway, pool: p, ipFamily: IPv4, message: 192.0.2.254 of pool p is not on-link}]}
    names: ["a/web is announced by a node that cannot use the return gateway: 192.0.2.254 of pool p is not on-link", "Fix: give the nodes an IP"]
    why: ["bad data-plane: a/web is announced by a node that cannot", "warning data-plane: n1: replies do not use the return gateway"]

  - id: other-node-without-return-gateway
    exit: 0
    facts:
      pools: *pool-with-gateway
      configurationstates: {items: [{metadata: {name: speaker-n2, labels: {metallb.io/node-name: n2}}, status: *off-link}]}
    why: ["warning data-plane: n2: replies do not use the return gateway"]

  - id: owner-without-return-gateway-of-the-other-family
    exit: 0
    facts:
      pools: *pool-with-gateway
      configurationstates: {items: [{metadata: *state-of-n1, status: {unavailableFeatures: [{feature: ReturnGateway, pool: p, ipFamily: IPv6, message: x}]}}]}
    why: ["warning data-plane: n1: replies do not use the return gateway"]

  - id: vips-on-two-nodes-with-one-return-gateway-each
    exit: 0
    facts:
      pools: *pool-with-gateway
      services: {items: [{<<: *web, status: {loadBalancer: {ingress: [{ip: 198.51.100.1}, {ip: "2001:db8::1"}]}}}]}
      servicel2statuses:
        items:
          - *by1
          - metadata: {name: l2-2, namespace: ns, creationTimestamp: "2025-12-31T23:50:00Z"}
            status: {node: n2, serviceName: web, serviceNamespace: a, interfaces: [{name: eth0}]}
      configurationstates: {items: [{metadata: *state-of-n1, status: *off-link}]}
    why: ["warning data-plane: n1: replies do not use the return gateway"]

  - id: return-gateway-behind-an-ebpf-proxy
    exit: 1
    facts:
      pools: *pool-with-gateway
      configurationstates: {items: [{metadata: *state-of-n1, status: {unavailableFeatures: [{feature: ReturnGateway, message: eBPF}]}}]}
    names: ["remove the pool's spec.returnGateways"]
    why: ["bad data-plane: a/web is announced by a node that cannot use the return gateway: eBPF", "warning data-plane: n1:"]
