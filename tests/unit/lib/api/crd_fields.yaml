# Input of crd_fields_test.c: a configuration, and another value for every field of it.
objects:
- {apiVersion: v1, kind: Node, metadata: {name: n1, labels: {id: n1, asn: "7"}, annotations: {ip: 192.0.2.7}}}
- {apiVersion: v1, kind: Node, metadata: {name: n2, labels: {id: n2}}}
- {apiVersion: v1, kind: Namespace, metadata: {name: red, labels: {id: red}}}
- {apiVersion: v1, kind: Secret, metadata: {name: a}, type: kubernetes.io/basic-auth, data: {password: YQ==}}
- {apiVersion: v1, kind: Secret, metadata: {name: b}, type: kubernetes.io/basic-auth, data: {password: Yg==}}
- apiVersion: v1
  kind: Service
  metadata: {name: web, namespace: red}
  spec: {type: LoadBalancer, externalTrafficPolicy: Local}
  status: {loadBalancer: {ingress: [{ip: 10.0.0.1}, {ip: "fd00::1"}]}}
- apiVersion: discovery.k8s.io/v1
  kind: EndpointSlice
  metadata: {name: web, namespace: red}
  addressType: IPv4
  endpoints: [{addresses: [10.1.0.1], nodeName: n1}, {addresses: [10.1.0.2], nodeName: n2}]
- {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: a}, spec: {addresses: [10.0.0.0/24, "fd00::/64"], serviceAllocation: {priority: 1}}}
- {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: b}, spec: {addresses: [10.0.1.0/24], serviceAllocation: {priority: 2}}}
- apiVersion: metallb.io/v1beta1
  kind: L2Advertisement
  metadata: {name: a}
  spec: {preferredNodeSelectors: [{weight: 1, preference: {matchLabels: {id: n1}}}, {weight: 2, preference: {matchLabels: {id: n2}}}]}
- {apiVersion: metallb.io/v1beta1, kind: BGPAdvertisement, metadata: {name: a}, spec: {communities: [x, w], peers: [b]}}
- {apiVersion: metallb.io/v1beta1, kind: Community, metadata: {name: a}, spec: {communities: [{name: x, value: "1:1"}, {name: w, value: "1:2"}]}}
- {apiVersion: metallb.io/v1beta1, kind: BFDProfile, metadata: {name: a}, spec: {echoMode: true}}
- {apiVersion: metallb.io/v1beta1, kind: BFDProfile, metadata: {name: b}, spec: {}}
- {apiVersion: metallb.io/v1beta2, kind: BGPPeer, metadata: {name: a}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, bfdProfile: a, holdTime: 90s}}
- {apiVersion: metallb.io/v1beta2, kind: BGPPeer, metadata: {name: b}, spec: {myASN: 1, dynamicASN: internal, interface: eth0, passwordSecret: {name: a}}}

# Each value is set in the first object of its kind that has the field, or else in the first one.
# The fields of MetalLB 0.16:
metallb:
  IPAddressPool:
    addresses: [10.0.0.1/32]
    autoAssign: false
    avoidBuggyIPs: true
    serviceAllocation.priority: 3
    serviceAllocation.namespaces: [blue]
    serviceAllocation.namespaceSelectors: &none [{matchLabels: {id: none}}]
    serviceAllocation.serviceSelectors: *none
  L2Advertisement:
    ipAddressPools: [b]
    ipAddressPoolSelectors: *none
    nodeSelectors: *none
    serviceSelectors: *none
    interfaces: [eth1]
    preferredNodeSelectors.weight: 3
    preferredNodeSelectors.preference: {matchLabels: {id: n2}}
  BGPAdvertisement:
    aggregationLength: 24
    aggregationLengthV6: 64
    asPathPrepend: 1
    localPref: 7
    communities: [x]
    ipAddressPools: [b]
    ipAddressPoolSelectors: *none
    nodeSelectors: *none
    serviceSelectors: *none
    peers: [other]
  BGPPeer:
    myASN: 3
    peerASN: 3
    localASN: 3
    dynamicASN: external
    peerAddress: 192.0.2.2
    interface: eth1
    sourceAddress: 192.0.2.9
    peerPort: 1179
    holdTime: 9s
    keepaliveTime: 1s
    connectTime: 1s
    routerID: 192.0.2.9
    nodeSelectors: *none
    password: a
    passwordSecret.name: b
    passwordSecret.namespace: other
    bfdProfile: b
    enableGracefulRestart: true
    ebgpMultiHop: true
    vrf: red
    disableMP: true
    dualStackAddressFamily: true
  BFDProfile: {receiveInterval: 11, transmitInterval: 11, detectMultiplier: 5, echoInterval: 11, echoMode: false, passiveMode: true, minimumTtl: 9}
  Community: {communities.name: z, communities.value: "1:3"}

# The fields that metallb-c adds:
extensions:
  IPAddressPool: {avoidAddresses: [10.0.0.0/32], returnGateways: [10.9.9.9]}
  L2Advertisement: {conflictPolicy: Yield, spreadConnections: true}
  BGPAdvertisement: {linkBandwidth: ReadyPods}
  BGPPeer:
    ttlSecurityHops: 1
    peerAddressFrom: {nodeAnnotation: ip}
    sourceAddressFrom: {nodeAnnotation: ip}
    myASNFrom: {nodeLabel: asn}
    peerASNFrom: {nodeLabel: asn}

# Fields that are set as a whole, and the field that each excludes.
replaces: {peerAddressFrom: peerAddress, sourceAddressFrom: sourceAddress, myASNFrom: myASN, peerASNFrom: peerASN}

# Fields that change nothing with the built-in BGP engine.
noEffect: {disableMP: deprecated, passwordSecret.namespace: only for frr-k8s}
