# Configurations of MetalLB v0.9 to v0.12 (the ConfigMap key `config`) and their expected conversion.
#
# makes: the expected resources, as "Kind name": spec (stringData for a Secret); error: part of the error message;
# note: part of the message on stderr; backend: the BGP backend for which the result is validated.
- id: empty
  config: ""
  makes: {}

- id: layer2
  config: |
    address-pools:
    - name: default
      protocol: layer2
      addresses:
      - 192.168.1.240-192.168.1.250
  makes:
    IPAddressPool default: {addresses: [192.168.1.240-192.168.1.250]}
    L2Advertisement layer2: {ipAddressPools: [default]}

- id: layer2-two-pools-share-one-advertisement
  config: |
    address-pools:
    - {name: a, protocol: layer2, addresses: [10.1.0.0/24]}
    - {name: b, protocol: layer2, addresses: [10.2.0.0/24, "fd00::/120"]}
  makes:
    IPAddressPool a: {addresses: [10.1.0.0/24]}
    IPAddressPool b: {addresses: [10.2.0.0/24, "fd00::/120"]}
    L2Advertisement layer2: {ipAddressPools: [a, b]}

- id: not-by-itself
  config: |
    address-pools:
    - name: expensive
      protocol: layer2
      auto-assign: false
      addresses: [42.176.25.64/30]
  makes:
    IPAddressPool expensive: {addresses: [42.176.25.64/30], autoAssign: false}
    L2Advertisement layer2: {ipAddressPools: [expensive]}

- id: words-for-true
  config: |
    address-pools:
    - {name: a, protocol: layer2, auto-assign: yes, avoid-buggy-ips: On, addresses: [10.1.0.0/24]}
  makes:
    IPAddressPool a: {addresses: [10.1.0.0/24], autoAssign: true, avoidBuggyIPs: true}
    L2Advertisement layer2: {ipAddressPools: [a]}

- id: null-is-absent
  config: |
    peers:
    bgp-communities: ~
    address-pools:
    - {name: a, protocol: layer2, auto-assign: , addresses: [10.1.0.0/24]}
  makes:
    IPAddressPool a: {addresses: [10.1.0.0/24]}
    L2Advertisement layer2: {ipAddressPools: [a]}

- id: bgp
  config: |
    peers:
    - peer-address: 10.0.0.1
      peer-asn: 64501
      my-asn: 64500
    address-pools:
    - name: default
      protocol: bgp
      addresses:
      - 192.168.10.0/24
  makes:
    IPAddressPool default: {addresses: [192.168.10.0/24]}
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 64501, myASN: 64500}
    BGPAdvertisement default: {ipAddressPools: [default]}

- id: bgp-every-option-of-a-peer
  backend: frr
  config: |
    peers:
    - peer-address: 10.0.0.1
      peer-asn: 64512
      my-asn: 64513
      peer-port: 1179
      source-address: 10.0.0.2
      hold-time: 120s
      keepalive-time: 30s
      router-id: 1.2.3.4
      password: "yourPassword"
      bfd-profile: bfdprofile1
      ebgp-multihop: true
      node-selectors:
      - match-labels:
          kubernetes.io/hostname: prod-01
        match-expressions:
        - key: kubernetes.io/arch
          operator: In
          values: [amd64, arm]
    bfd-profiles:
    - name: bfdprofile1
      receive-interval: 35
      transmit-interval: 35
      detect-multiplier: 37
      echo-interval: 38
      echo-mode: true
      passive-mode: true
      minimum-ttl: 10
    address-pools:
    - {name: a, protocol: bgp, addresses: [192.168.10.0/24]}
  makes:
    IPAddressPool a: {addresses: [192.168.10.0/24]}
    BFDProfile bfdprofile1:
      {receiveInterval: 35, transmitInterval: 35, detectMultiplier: 37, echoInterval: 38, echoMode: true,
       passiveMode: true, minimumTtl: 10}
    Secret peer-1-password: {username: "", password: yourPassword}
    BGPPeer peer-1:
      peerAddress: 10.0.0.1
      peerASN: 64512
      myASN: 64513
      peerPort: 1179
      sourceAddress: 10.0.0.2
      holdTime: 2m0s
      keepaliveTime: 30s
      routerID: 1.2.3.4
      passwordSecret: {name: peer-1-password}
      bfdProfile: bfdprofile1
      ebgpMultiHop: true
      nodeSelectors:
        - matchLabels: {kubernetes.io/hostname: prod-01}
          matchExpressions: [{key: kubernetes.io/arch, operator: In, values: [amd64, arm]}]
    BGPAdvertisement a: {ipAddressPools: [a]}

- id: bgp-every-option-of-an-advertisement
  config: |
    bgp-communities:
      no-advertise: 65535:65282
    address-pools:
    - name: a
      protocol: bgp
      avoid-buggy-ips: true
      addresses: [192.168.10.0/24]
      bgp-advertisements:
      - aggregation-length: 32
        localpref: 100
        communities: [no-advertise, 64512:7]
      - aggregation-length: 24
        aggregation-length-v6: 124
  makes:
    IPAddressPool a: {addresses: [192.168.10.0/24], avoidBuggyIPs: true}
    Community communities: {communities: [{name: no-advertise, value: "65535:65282"}]}
    BGPAdvertisement a:
      {ipAddressPools: [a], aggregationLength: 32, localPref: 100, communities: [no-advertise, "64512:7"]}
    BGPAdvertisement a-2: {ipAddressPools: [a], aggregationLength: 24, aggregationLengthV6: 124}

- id: bgp-empty-list-of-advertisements
  config: |
    address-pools:
    - {name: a, protocol: bgp, addresses: [192.168.10.0/24], bgp-advertisements: []}
  makes:
    IPAddressPool a: {addresses: [192.168.10.0/24]}
    BGPAdvertisement a: {ipAddressPools: [a]}

- id: bgp-and-layer2
  config: |
    peers:
    - {peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2}
    - {peer-address: "fc00::1", peer-asn: 4200000000, my-asn: 2}
    address-pools:
    - {name: routed, protocol: bgp, addresses: [192.168.10.0/24]}
    - {name: local, protocol: layer2, addresses: [192.168.11.0/24]}
  makes:
    IPAddressPool routed: {addresses: [192.168.10.0/24]}
    IPAddressPool local: {addresses: [192.168.11.0/24]}
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2}
    BGPPeer peer-2: {peerAddress: "fc00::1", peerASN: 4200000000, myASN: 2}
    BGPAdvertisement routed: {ipAddressPools: [routed]}
    L2Advertisement layer2: {ipAddressPools: [local]}

- id: peers-alone
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, hold-time: 1m30s}]"
  makes:
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, holdTime: 1m30s}

- id: password-that-looks-like-a-number
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, password: 0123}]"
  makes:
    Secret peer-1-password: {username: "", password: "0123"}
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, passwordSecret: {name: peer-1-password}}

- id: empty-password
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, password: ''}]"
  makes:
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2}

- id: selectors-with-exists
  config: |
    peers:
    - peer-address: 10.0.0.1
      peer-asn: 1
      my-asn: 2
      node-selectors:
      - match-expressions:
        - {key: rack, operator: Exists}
        - {key: old, operator: DoesNotExist}
      - match-labels: {zone: "1"}
  makes:
    BGPPeer peer-1:
      peerAddress: 10.0.0.1
      peerASN: 1
      myASN: 2
      nodeSelectors:
        - matchExpressions: [{key: rack, operator: Exists}, {key: old, operator: DoesNotExist}]
        - matchLabels: {zone: "1"}

- id: pool-names-that-no-resource-may-have
  config: |
    address-pools:
    - {name: My Pool, protocol: layer2, addresses: [10.1.0.0/24]}
    - {name: my_pool, protocol: layer2, addresses: [10.2.0.0/24]}
    - {name: "-+-", protocol: layer2, addresses: [10.3.0.0/24]}
  makes:
    IPAddressPool my-pool: {addresses: [10.1.0.0/24]}
    IPAddressPool my-pool-2: {addresses: [10.2.0.0/24]}
    IPAddressPool unnamed: {addresses: [10.3.0.0/24]}
    L2Advertisement layer2: {ipAddressPools: [my-pool, my-pool-2, unnamed]}
  note: 'IPAddressPool "my_pool" was renamed to "my-pool-2": Services that request it by annotation'

- id: number-as-a-name
  config: |
    address-pools:
    - {name: 10, protocol: layer2, addresses: [10.1.0.0/24]}
  makes:
    IPAddressPool 10: {addresses: [10.1.0.0/24]}
    L2Advertisement layer2: {ipAddressPools: ["10"]}

- id: bfd-names-change-in-both-places
  backend: frr
  config: |
    bfd-profiles: [{name: Fast One}]
    peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, bfd-profile: Fast One}]
  makes:
    BFDProfile fast-one: {}
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, bfdProfile: fast-one}
  note: 'BFDProfile "Fast One" was renamed to "fast-one"'

- id: anchors-and-merge-keys
  config: |
    peers:
    - &base {peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2}
    - {<<: *base, peer-address: 10.0.0.3}
  makes:
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2}
    BGPPeer peer-2: {peerAddress: 10.0.0.3, peerASN: 1, myASN: 2}

- id: spaces-in-a-range
  config: |
    address-pools:
    - {name: a, protocol: layer2, addresses: ["10.1.0.1 - 10.1.0.9"]}
  makes:
    IPAddressPool a: {addresses: ["10.1.0.1 - 10.1.0.9"]}
    L2Advertisement layer2: {ipAddressPools: [a]}

- id: old-json
  config: '{"address-pools": [{"name": "a", "protocol": "layer2", "addresses": ["10.1.0.0/24"]}]}'
  makes:
    IPAddressPool a: {addresses: [10.1.0.0/24]}
    L2Advertisement layer2: {ipAddressPools: [a]}

- id: unused-communities
  config: "bgp-communities: {a: '1:2', b: '3:4'}"
  makes:
    Community communities: {communities: [{name: a, value: "1:2"}, {name: b, value: "3:4"}]}

- id: hold-time-zero
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, hold-time: 0s}]"
  makes:
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, holdTime: 0s}

- id: multihop-false
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, ebgp-multihop: no, router-id: 10.9.9.9}]"
  makes:
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, ebgpMultiHop: false, routerID: 10.9.9.9}

- id: aggregated-ipv6
  config: |
    address-pools:
    - name: six
      protocol: bgp
      addresses: ["2001:db8::/112"]
      bgp-advertisements: [{aggregation-length-v6: 112}]
  makes:
    IPAddressPool six: {addresses: ["2001:db8::/112"]}
    BGPAdvertisement six: {ipAddressPools: [six], aggregationLengthV6: 112}

- id: two-passwords
  config: |
    peers:
    - {peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, password: a}
    - {peer-address: 10.0.0.2, peer-asn: 1, my-asn: 2}
    - {peer-address: 10.0.0.3, peer-asn: 1, my-asn: 2, password: c}
  makes:
    Secret peer-1-password: {username: "", password: a}
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, passwordSecret: {name: peer-1-password}}
    BGPPeer peer-2: {peerAddress: 10.0.0.2, peerASN: 1, myASN: 2}
    Secret peer-3-password: {username: "", password: c}
    BGPPeer peer-3: {peerAddress: 10.0.0.3, peerASN: 1, myASN: 2, passwordSecret: {name: peer-3-password}}

- id: many-pools-of-both-protocols
  config: |
    address-pools:
    - {name: a, protocol: layer2, addresses: [10.1.0.0/24]}
    - {name: b, protocol: bgp, addresses: [10.2.0.0/24]}
    - {name: c, protocol: layer2, addresses: [10.3.0.0/24]}
    - {name: d, protocol: bgp, addresses: [10.4.0.0/24], bgp-advertisements: [{localpref: 0}, {localpref: 5, aggregation-length: 24}]}
  makes:
    IPAddressPool a: {addresses: [10.1.0.0/24]}
    IPAddressPool b: {addresses: [10.2.0.0/24]}
    IPAddressPool c: {addresses: [10.3.0.0/24]}
    IPAddressPool d: {addresses: [10.4.0.0/24]}
    BGPAdvertisement b: {ipAddressPools: [b]}
    BGPAdvertisement d: {ipAddressPools: [d], localPref: 0}
    BGPAdvertisement d-2: {ipAddressPools: [d], localPref: 5, aggregationLength: 24}
    L2Advertisement layer2: {ipAddressPools: [a, c]}

- id: dual-stack-pool-by-bgp
  config: |
    address-pools:
    - name: dual
      protocol: bgp
      addresses: [10.1.0.0/24, "2001:db8::/120"]
      bgp-advertisements: [{aggregation-length: 24, aggregation-length-v6: 120, communities: ["1:2"]}]
  makes:
    IPAddressPool dual: {addresses: [10.1.0.0/24, "2001:db8::/120"]}
    BGPAdvertisement dual:
      {ipAddressPools: [dual], aggregationLength: 24, aggregationLengthV6: 120, communities: ["1:2"]}

- id: selectors-not-in
  config: |
    peers:
    - peer-address: 10.0.0.1
      peer-asn: 1
      my-asn: 2
      node-selectors: [{match-labels: {a: b, c: "true"}, match-expressions: [{key: d, operator: NotIn, values: [x, 1]}]}]
  makes:
    BGPPeer peer-1:
      peerAddress: 10.0.0.1
      peerASN: 1
      myASN: 2
      nodeSelectors: [{matchLabels: {a: b, c: "true"}, matchExpressions: [{key: d, operator: NotIn, values: [x, "1"]}]}]

- id: two-profiles
  backend: frr
  config: |
    bfd-profiles: [{name: slow, receive-interval: 1000}, {name: fast, transmit-interval: 50, passive-mode: no}]
    peers:
    - {peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, bfd-profile: fast}
    - {peer-address: 10.0.0.2, peer-asn: 1, my-asn: 2, bfd-profile: slow}
  makes:
    BFDProfile slow: {receiveInterval: 1000}
    BFDProfile fast: {transmitInterval: 50, passiveMode: false}
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, bfdProfile: fast}
    BGPPeer peer-2: {peerAddress: 10.0.0.2, peerASN: 1, myASN: 2, bfdProfile: slow}

- id: comments-and-quotes
  config: |
    # routers
    'peers':
    - "peer-address": '10.0.0.1' # the first
      peer-asn: 1
      my-asn: 2
      source-address: "10.0.0.9"
  makes:
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, sourceAddress: 10.0.0.9}

- id: keepalive-alone
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, keepalive-time: 5s, peer-port: 16384}]"
  makes:
    BGPPeer peer-1: {peerAddress: 10.0.0.1, peerASN: 1, myASN: 2, keepaliveTime: 5s, peerPort: 16384}

# Invalid configurations. Errors give the line and the key.
- id: unknown-key-of-a-peer
  config: |
    peers:
    - peer-address: 10.0.0.1
      peer-asn: 1
      my-asm: 2
  error: "line 4: peers[0].my-asm: unknown key"
- id: unknown-key-at-the-top
  config: |
    address-pools: []
    peer-autodiscovery: {}
  error: "line 2: peer-autodiscovery: unknown key"
- id: unknown-key-of-a-pool
  config: |
    address-pools:
    - name: a
      protocol: layer2
      addresses: [10.1.0.0/24]
      avoid_buggy_ips: true
  error: "line 5: address-pools[0].avoid_buggy_ips: unknown key"
- id: unknown-key-of-an-advertisement
  config: |
    address-pools:
    - name: a
      protocol: bgp
      addresses: [10.1.0.0/24]
      bgp-advertisements:
      - localpref: 1
        local-pref: 2
  error: "line 7: address-pools[0].bgp-advertisements[0].local-pref: unknown key"
- id: unknown-key-of-a-selector
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, node-selectors: [{matchLabels: {}}]}]"
  error: "line 1: peers[0].node-selectors[0].matchLabels: unknown key"
- id: unknown-key-of-a-profile
  config: "bfd-profiles: [{name: a, echo: true}]"
  error: "line 1: bfd-profiles[0].echo: unknown key"
- id: protocol-missing
  config: "address-pools: [{name: a, addresses: [10.1.0.0/24]}]"
  error: "line 1: address-pools[0]: has no protocol"
- id: protocol-unknown
  config: "address-pools: [{name: a, protocol: rip, addresses: [10.1.0.0/24]}]"
  error: 'address-pools[0].protocol: "rip" is neither layer2 nor bgp'
- id: pool-without-name
  config: "address-pools: [{protocol: bgp, addresses: [10.1.0.0/24]}]"
  error: "address-pools[0]: has no name"
- id: pool-twice
  config: |
    address-pools:
    - {name: a, protocol: bgp, addresses: [10.1.0.0/24]}
    - {name: a, protocol: bgp, addresses: [10.2.0.0/24]}
  error: 'line 3: address-pools[1].name: "a" is defined twice'
- id: pool-without-addresses
  config: "address-pools: [{name: a, protocol: bgp}]"
  error: "address-pools[0]: has no addresses"
- id: addresses-no-list
  config: "address-pools: [{name: a, protocol: bgp, addresses: 10.1.0.0/24}]"
  error: "address-pools[0].addresses: must be a list"
- id: layer2-with-bgp-advertisements
  config: "address-pools: [{name: a, protocol: layer2, addresses: [10.1.0.0/24], bgp-advertisements: [{}]}]"
  error: "address-pools[0].bgp-advertisements: not allowed in a layer2 pool"
- id: community-unknown
  config: "address-pools: [{name: a, protocol: bgp, addresses: [10.1.0.0/24], bgp-advertisements: [{communities: [x]}]}]"
  error: 'bgp-advertisements[0].communities[0]: "x" is neither in bgp-communities nor a community'
- id: community-bad
  config: "bgp-communities: {x: 1}"
  error: 'line 1: bgp-communities.x: "1" is not a community'
- id: number-bad
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: AS16, my-asn: 2}]"
  error: "peers[0].peer-asn: must be a non-negative number"
- id: number-too-large
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 4294967296, my-asn: 2}]"
  error: "peers[0].peer-asn: is larger than 4294967295"
- id: duration-bad
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, hold-time: 90}]"
  error: 'peers[0].hold-time: "90" is not a duration'
- id: peer-without-as
  config: "peers: [{peer-address: 10.0.0.1, my-asn: 2}]"
  error: "line 1: peers[0]: has no peer-asn"
- id: profile-missing
  config: "peers: [{peer-address: 10.0.0.1, peer-asn: 1, my-asn: 2, bfd-profile: x}]"
  error: 'peers[0].bfd-profile: "x" is not in bfd-profiles'
- id: no-map
  config: "- a"
  error: "line 1: must be a map"
- id: broken
  config: "peers: [\n"
  error: "line 2:"

# Unusual input that MetalLB v0.9.5 accepted.
- id: zero-values-of-a-generated-peer
  config: |
    peers: [{my-asn: 1, peer-asn: 2, peer-address: 10.0.0.1, hold-time: "", router-id: "", password: "", peer-port: 0}]
  makes:
    BGPPeer peer-1: {myASN: 1, peerASN: 2, peerAddress: 10.0.0.1}
- id: number-notations-and-leading-zeros
  config: "peers: [{my-asn: 0x10, peer-asn: 64_512, peer-port: 0263, peer-address: 010.000.0.100}]"
  makes:
    BGPPeer peer-1: {myASN: 16, peerASN: 64512, peerPort: 179, peerAddress: 10.0.0.100}
- id: repeated-selector-with-null-label
  config: |
    peers: [{my-asn: 1, peer-asn: 2, peer-address: 10.0.0.1, node-selectors: [{match-labels: {a: ~}}, {match-labels: {a: ""}}]}]
  makes:
    BGPPeer peer-1: {myASN: 1, peerASN: 2, peerAddress: 10.0.0.1, nodeSelectors: [{matchLabels: {a: ""}}]}
- id: layer2-pool-with-empty-advertisements-keeps-its-valid-name
  config: |
    address-pools:
    - name: a--bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb
      protocol: layer2
      addresses: [10.1.0.001-10.1.0.020]
      bgp-advertisements: []
  makes:
    IPAddressPool a--bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb: {addresses: [10.1.0.1-10.1.0.20]}
    L2Advertisement layer2: {ipAddressPools: [a--bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb]}
- id: null-advertisement-and-repeated-community
  config: |
    peers: [{my-asn: 1, peer-asn: 2, peer-address: 10.0.0.1}]
    address-pools: [{name: a, protocol: bgp, addresses: [10.1.0.0/24], bgp-advertisements: [~, {communities: ["1:2", "1:2"]}]}]
  makes:
    BGPPeer peer-1: {myASN: 1, peerASN: 2, peerAddress: 10.0.0.1}
    IPAddressPool a: {addresses: [10.1.0.0/24]}
    BGPAdvertisement a: {ipAddressPools: [a]}
    BGPAdvertisement a-2: {ipAddressPools: [a], communities: ["1:2"]}
