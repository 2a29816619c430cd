# Cluster states and the expected output of `kubectl metallb doctor`. Each case overrides inputs of
# `base`: null removes an input, and a string is the error from reading it. `findings` lists every finding
# that is not ok, in order, as "severity check: message prefix". `delays` gives the seconds after which a reply was sent.
# `fix` is the complete remedy of one of the findings, and `passes` the message of one that is ok.
base:
  deployments:
    items:
      - metadata: {name: controller, namespace: ns}
        spec:
          replicas: 2
          template:
            spec:
              containers:
                - image: metallb-c:latest
                  command: [/operator]
                  args: [--port=9120]
                  env: [{name: METALLB_POD_NAME}]
        status: {readyReplicas: 2}
  daemonsets:
    items:
      - &speaker
        metadata: {name: speaker, namespace: ns}
        spec:
          template:
            spec:
              containers: [{image: metallb-c:latest, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]
        status: {desiredNumberScheduled: 1, numberReady: 1}
  pods: {items: []}
  lease:
    spec: {holderIdentity: controller-1, leaseDurationSeconds: 15, renewTime: "2026-01-01T00:00:00.000000Z"}
  node-leases:
    items: [{metadata: {name: n1}, spec: {renewTime: "2026-01-01T00:00:00.000000Z"}}]
  nodes:
    items:
      - metadata: {name: n1}
        spec: {podCIDRs: [10.244.0.0/24, "fd00:244::/64"]}
        status:
          addresses: [{type: InternalIP, address: 192.0.2.1}, {type: Hostname, address: n1}]
          conditions: [{type: Ready, status: "True"}]
  services: {items: []}
  endpointslices: {items: []}
  servicel2statuses: {items: []}
  servicebgpstatuses: {items: []}
  bgpsessions: {items: []}
  bgppeers: {items: []}
  events: {items: []}
  service-events: {items: []}
  pools:
    items:
      - {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: p, namespace: ns},
         spec: {addresses: [198.51.100.0/28]}}
  passwords: {items: []}
  configurationstates: {items: []}
  metallbs:
    items:
      - metadata: {name: metallb}
        spec: {dataPlane: {enabled: true}}
        status:
          conditions:
            - {type: Available, status: "True", reason: Available, message: "", lastTransitionTime: "2026-01-01T00:00:00Z"}
  kube-proxy:
    data: {config.conf: "kind: KubeProxyConfiguration\nmode: iptables\n"}
  webhook: {metadata: {name: metallb-webhook-configuration}}
  probe: {status: 403, message: 'admission webhook "x" denied the request: no'}

cases:
  - id: healthy
    findings: []
  - id: data-plane-disabled
    facts:
      metallbs: &no-data-plane
        items: [{metadata: {name: metallb}, spec: {dataPlane: {enabled: false}}, status: {conditions: [{type: Available, status: "True"}]}}]
    findings: ["note data-plane: the data plane is disabled"]
  - id: data-plane-unset
    facts: &unset
      metallbs: {items: [{metadata: {name: metallb}, status: {conditions: [{type: Available, status: "True"}]}}]}
      daemonsets:
        items:
          - &bypassing
            <<: *speaker
            spec:
              template:
                spec:
                  containers:
                    - image: metallb-c:latest
                      command: [/speaker]
                      args: [--default-bypass=true]
                      env: [{name: METALLB_PASSWORDS_SECRET, value: p}]
                      securityContext: {capabilities: {add: [NET_RAW, NET_ADMIN]}}
    findings: []
  - id: default-bypass-works-with-an-embedded-kube-proxy
    facts: {<<: *unset, daemonsets: {items: [*bypassing, {metadata: {name: calico-node}}]}}
    findings: []
  - id: default-bypass-unavailable
    facts:
      <<: *unset
      daemonsets: {items: [*bypassing, {metadata: {name: cilium}}]}
      configurationstates:
        items:
          - {metadata: {name: speaker-n1, labels: {metallb.io/node-name: n1}}, status: &ebpf {unavailableFeatures: [{feature: DefaultBypass, message: eBPF}]}}
          - {metadata: {name: speaker-n2, labels: {metallb.io/node-name: n2}}, status: {unavailableFeatures: [{feature: DefaultBypass, message: old kernel}]}}
          - {metadata: {name: speaker-n3, labels: {metallb.io/node-name: n3}}, status: *ebpf}
    findings: ["note data-plane: the pods of dead nodes are not bypassed on n1, n2, n3: eBPF; old kernel"]
    fix: "apply metallb-c-mark-pods-not-ready.yaml from the release and set spec.markPodsNotReady in the MetalLB resource (Helm value: markPodsNotReady)"

  # admission policies that deny NET_ADMIN
  - id: net-admin-denied
    facts: &no-speaker
      <<: *unset
      daemonsets: {items: [{<<: *bypassing, status: {desiredNumberScheduled: 1}}]}
      admission: &net-admin-denied {kind: Pod, message: not here, admittedWithout: true}
    findings: ["bad workloads: speaker pods cannot be created: not here"]
    fix: &allow-or-disable "an admission policy denies the capability NET_ADMIN; allow it for the speakers, or set dataPlane.enabled: false in the MetalLB resource"
  - id: speaker-denied-for-another-cause
    facts:
      <<: *no-speaker
      admission: &denied-anyway {kind: Pod, message: exceeded quota, admittedWithout: false}
      events: {items: [{reason: FailedCreate, involvedObject: {kind: DaemonSet, name: speaker}, message: NET_ADMIN}]}
    findings: ["bad workloads: speaker pods cannot be created"]
    fix: change the quota or admission policy that the error names
  - id: speaker-denied-without-a-dry-run
    facts: {<<: *no-speaker, admission: you may not create pods}
    findings: ["bad workloads: 0 of 1 speaker pods are Ready"]
    fix: &maybe-net-admin "if a policy denies the capability NET_ADMIN, set dataPlane.enabled: false"
  - id: user-is-exempt-from-the-policy
    facts: {<<: *no-speaker, admission: {}}
    findings: ["bad workloads: 0 of 1 speaker pods are Ready"]
    fix: *maybe-net-admin
  - id: net-admin-denied-to-the-daemonset
    facts:
      admission: {<<: *net-admin-denied, kind: DaemonSet}
      metallbs: {items: [{metadata: {name: metallb}, status: {conditions: [{type: Degraded, status: "True", reason: FailedToSyncMetalLBResources}]}}]}
    findings: ["bad rollout: MetalLB metallb is Degraded"]
    fix: *allow-or-disable

  - id: data-plane-disabled-without-kube-proxy
    facts: {kube-proxy: null, metallbs: *no-data-plane}
    findings:
      - "note kube-proxy: there is no kube-proxy ConfigMap"
      - "note data-plane: the data plane is disabled: requests go to the pods of a dead node for about 50 s, and VIPs do not reply to ping; it requires kube-proxy"

  # canary
  - id: canary-filtered
    facts: &unchecked
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {containers: &ours [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
            status: {desiredNumberScheduled: 2, numberReady: 2}
          - metadata: {name: canary, namespace: ns}
            spec: {template: {metadata: {labels: {component: canary}}}}
      services:
        items:
          - {metadata: &canary {name: canary, namespace: ns, labels: {component: canary}}, spec: {type: NodePort}}
      pods:
        items:
          - &checked1 {metadata: {name: s1}, spec: {nodeName: n1, containers: *ours}, status: &is-ready {conditions: [{type: Ready, status: "True"}]}}
          - &checked2 {metadata: {name: s2}, spec: {nodeName: n2, containers: *ours}, status: *is-ready}
          - {metadata: *canary, spec: {nodeName: n1}, status: *is-ready}
      configurationstates: {items: [{status: {health: {node: n1, state: Up, checks: {result: Unknown, message: no reply}}}}]}
    findings: ["warning canary: n1 is not checked: no reply"]
  - id: canary-just-replaced
    facts:
      <<: *unchecked
      pods:
        items:
          - *checked1
          - *checked2
          - &replaced-canary
            metadata: {<<: *canary, creationTimestamp: "2025-12-31T23:59:00Z"}
            spec: {nodeName: n1}
            status: {conditions: [{type: Ready, status: "True", lastTransitionTime: "2025-12-31T23:59:50Z"}]}
    findings: ["waiting canary: n1 is not checked: no reply"]
  - id: canary-still-filtered-after-its-replacement
    facts:
      <<: *unchecked
      pods:
        items:
          - *checked1
          - *checked2
          - &settled-canary {<<: *replaced-canary, status: {conditions: [{type: Ready, status: "True", lastTransitionTime: "2025-12-31T23:59:20Z"}]}}
    findings: ["warning canary: n1 is not checked: no reply"]
  - id: canary-of-the-only-peer-just-replaced
    facts: {<<: *unchecked, pods: {items: [*checked1, *checked2, *settled-canary, &peer-canary {<<: *replaced-canary, spec: {nodeName: n2}}]}}
    findings: ["waiting canary: n1 is not checked"]
  - id: canary-of-one-of-three-peers-just-replaced
    facts:
      <<: *unchecked
      pods:
        items:
          - *checked1
          - *checked2
          - {<<: *checked2, metadata: {name: s3}, spec: {nodeName: n3, containers: *ours}}
          - {<<: *checked2, metadata: {name: s4}, spec: {nodeName: n4, containers: *ours}}
          - *settled-canary
          - *peer-canary
    findings: ["warning canary: n1 is not checked: no reply"]
  - id: canary-crashes-during-a-rollout
    facts: {<<: *unchecked, pods: {items: [*checked1, *checked2, *peer-canary, {<<: *replaced-canary, status: {containerStatuses: [{restartCount: 1}]}}]}}
    findings: ["warning canary: n1 is not checked: no canary pod is Ready there"]
  - id: canary-pod-missing
    facts: {<<: *unchecked, pods: {items: [*checked1, *checked2]}}
    findings: ["warning canary: n1 is not checked: no canary pod is Ready there"]
  - id: canary-pod-rejected
    facts:
      <<: *unchecked
      pods: {items: [*checked1, *checked2]}
      events: {items: [{reason: FailedCreate, involvedObject: {kind: DaemonSet, name: canary}, message: denied}]}
    findings: ["warning canary: n1 is not checked: canary pods cannot be created: denied"]
  - id: canary-on-the-only-node
    facts: {<<: *unchecked, pods: {items: [*checked1]}}
    findings: ["note canary: n1 is not checked: there is no other speaker"]
  - id: checks-off
    facts: &off
      <<: *unchecked
      configurationstates: {items: [{status: {health: {node: n1, state: Up, checks: {result: Disabled}}}}]}
    findings: ["note canary: nodeChecks is off"]
  - id: canary-service-deleted-without-a-resource
    facts: {<<: *off, metallbs: {items: []}}
    findings: ["warning canary: n1 is not checked: the canary's Service is missing", "note rollout: there is no MetalLB resource"]
  - id: canary-service-rejected
    facts:
      <<: *off
      metallbs:
        items:
          - metadata: {name: metallb}
            spec: {dataPlane: {enabled: true}, nodeChecks: {enabled: true}}
            status: {conditions: [{type: Available, status: "True", message: "ready; failed to install the canary: exceeded quota"}]}
    findings: ["warning canary: n1 is not checked: the canary's Service is missing; the operator reports: ready; failed to install"]

  # pauses
  - id: paused-node
    facts: &paused-node
      <<: *unchecked
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, peers: [{node: n2, state: Up, longestPauseMilliseconds: 2100}]}}}]
    findings: ["note pauses: n2 did not reply for up to 2.1 s"]
    fix: &raise-timeout raise speaker.settings.heartbeatTimeout (Helm) or speakerConfig.heartbeatTimeout (MetalLB resource) above the pause
  - id: paused-node-without-keep-connections
    facts:
      <<: *paused-node
      daemonsets:
        items:
          - <<: *speaker
            spec: {template: {spec: {containers: [{command: [/speaker], args: [--keep-connections=false], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
    findings: [note pauses]
    fix: unset dataPlane.enabled and dataPlane.keepConnections if they are false, or raise speaker.settings.heartbeatTimeout (Helm) or speakerConfig.heartbeatTimeout (MetalLB resource) above the pause
  - id: paused-node-with-an-ebpf-proxy
    facts: {<<: *paused-node, daemonsets: {items: [*speaker, {metadata: {name: cilium}}]}}
    findings: [note pauses, note pod-readiness]
    fix: *raise-timeout
  - id: paused-node-despite-keep-connections
    facts:
      <<: *paused-node
      daemonsets:
        items:
          - <<: *speaker
            spec: {template: {spec: {containers: [{command: [/speaker], args: [--keep-connections=true], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
    findings: [note pauses]
    fix: *raise-timeout
  - id: long-pause
    facts:
      <<: *unchecked
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, peers: [{node: n2, state: Up, longestPauseMilliseconds: 5100}]}}}]
    findings: [note pauses]
    fix: *raise-timeout

  # markPodsNotReady
  - id: data-plane-unavailable
    facts:
      configurationstates:
        items: [{metadata: {name: speaker-n1, labels: {metallb.io/node-name: n1}}, status: {unavailableFeatures: [{feature: DataPlane, message: no kube-proxy}]}}]
    findings:
      - "bad data-plane: n1: the data plane is unavailable: no kube-proxy"
      - "note pod-readiness: requests go to the pods of a dead node for about 50 s, and the data plane is unavailable"
  - id: kube-proxy-replacement
    facts:
      metallbs: *no-data-plane
      daemonsets: {items: [*speaker, {metadata: {name: cilium, namespace: kube-system}}]}
    findings: ["note pod-readiness: requests go to the pods of a dead node for about 50 s, and the data plane needs kube-proxy"]
  - id: cilium-with-kube-proxy
    facts:
      metallbs: *no-data-plane
      daemonsets: {items: [*speaker, {metadata: {name: cilium}}, {metadata: {name: kube-proxy}}]}
    findings: ["note data-plane: the data plane is disabled"]
  - id: mark-pods-not-ready
    facts:
      metallbs: *no-data-plane
      admission-policy: {metadata: {name: metallb-down-reports}}
      daemonsets: &marking
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: &marking-spec
              template:
                spec:
                  containers:
                    - {image: metallb-c:latest, command: [/speaker], args: [--mark-pods-not-ready=true], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}
            status: {desiredNumberScheduled: 3, numberReady: 3}
    findings: []
  - id: mark-pods-not-ready-with-replicas-on-one-node
    facts:
      admission-policy: {metadata: {name: metallb-down-reports}}
      daemonsets: *marking
      pods:
        items:
          - &replica-on-n1
            metadata: {name: controller-1}
            spec:
              nodeName: n1
              containers: &operator-containers [{image: metallb-c:latest, command: [/operator], env: [{name: METALLB_POD_NAME}]}]
            status: &pod-is-ready {conditions: [{type: Ready, status: "True"}]}
          - {metadata: {name: controller-2}, spec: {nodeName: n1, containers: *operator-containers}, status: *pod-is-ready}
          - metadata: {name: webhook-server-1, labels: {component: webhook-server}}
            spec: {nodeName: n2, containers: *operator-containers}
            status: *pod-is-ready
    findings: ["warning pod-readiness: markPodsNotReady does not cover node n1, which runs all ready operator replicas"]
  - id: mark-pods-not-ready-with-replicas-on-two-nodes
    facts:
      admission-policy: {metadata: {name: metallb-down-reports}}
      daemonsets: *marking
      pods:
        items:
          - *replica-on-n1
          - {metadata: {name: controller-2}, spec: {nodeName: n2, containers: *operator-containers}, status: *pod-is-ready}
    findings: []
  - id: mark-pods-not-ready-without-manifest
    facts: {daemonsets: *marking}
    findings: ["bad pod-readiness: markPodsNotReady has no effect: ValidatingAdmissionPolicyBinding metallb-down-reports is missing"]
  - id: mark-pods-not-ready-on-two-nodes
    facts:
      admission-policy: {metadata: {name: metallb-down-reports}}
      daemonsets: {items: [{metadata: {name: speaker, namespace: ns}, spec: *marking-spec, status: {desiredNumberScheduled: 2, numberReady: 2}}]}
    findings: ["warning pod-readiness: markPodsNotReady has no effect with fewer than 3 speakers"]

  # workloads
  - id: not-installed
    facts: {deployments: {items: []}, daemonsets: {items: []}, lease: null}
    findings:
      - "bad workloads: the operator is not installed in namespace ns"
      - "bad workloads: the speaker is not installed in namespace ns"
      - "unknown leader: not checked: lease not found"
  - id: pod-pending
    facts:
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
            status: {desiredNumberScheduled: 3, numberReady: 2}
      pods:
        items:
          - metadata: {name: speaker-x}
            spec: {nodeName: n3, containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}
            status:
              phase: Pending
              conditions: [{type: Ready, status: "False"}]
              containerStatuses: [{state: {waiting: {reason: ErrImagePull, message: no such image}}}]
          - metadata: {name: speaker-y}
            spec: {nodeName: n2, containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}
            status: {conditions: [{type: Ready, status: "True"}]}
    findings:
      - "bad workloads: pod speaker-x on node n3 is not Ready: ErrImagePull: no such image"
      - "note workloads: 2 of 3 speaker pods are Ready"
  - id: pod-unschedulable
    facts:
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
            status: {desiredNumberScheduled: 1, numberReady: 0}
      pods:
        items:
          - metadata: {name: speaker-x}
            spec:
              affinity: {nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution: {nodeSelectorTerms: [{matchFields: [{values: [n3]}]}]}}}
              containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]
            status:
              phase: Pending
              conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, message: Insufficient cpu}]
    findings:
      - "bad workloads: pod speaker-x on node n3 is not Ready: Unschedulable: Insufficient cpu"
      - "note workloads: 0 of 1 speaker pods are Ready"
  - id: no-node-selected
    facts:
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
            status: {desiredNumberScheduled: 0, numberReady: 0}
    findings: ["bad workloads: the speaker is not scheduled on any node"]
  - id: no-node-selected-after-an-earlier-rejection
    facts:
      daemonsets: {items: [{<<: *speaker, status: {observedGeneration: 1, desiredNumberScheduled: 0}}]}
      events: &quota {items: [{reason: FailedCreate, involvedObject: {kind: DaemonSet, name: speaker}, message: exceeded quota}]}
    findings: ["bad workloads: the speaker is not scheduled on any node"]
  - id: quota-is-not-pod-security
    facts: {daemonsets: {items: [{<<: *speaker, status: {desiredNumberScheduled: 0}}]}, events: *quota}
    findings: ["bad workloads: speaker pods cannot be created: exceeded quota"]
    fix: change the quota or admission policy that the error names
  - id: list-forbidden
    facts: {deployments: you may not list deployments}
    findings:
      - "unknown metallb: not checked: you may not list deployments"
      - "unknown workloads: not checked: you may not list deployments"
      - "unknown rbac: not checked: you may not list deployments"
      - "unknown other-controllers: not checked: you may not list deployments"
      - "unknown announced: not checked: you may not list deployments"
      - "unknown services: not checked: you may not list deployments"
      - "unknown canary: not checked: you may not list deployments"
      - "unknown rollout: not checked: you may not list deployments"
      - "unknown pod-readiness: not checked: you may not list deployments"
      - "unknown frr-k8s: not checked: you may not list deployments"
      - "unknown migration: not checked: you may not list deployments"

  # The old pods stay Ready during these rollouts.
  - id: new-operator-is-being-created
    facts:
      deployments: &surging
        items:
          - &surge
            metadata: {name: controller, namespace: ns}
            spec: &surge-spec {replicas: 2, template: {spec: {containers: *operator-containers}}}
            status: &surge-status {replicas: 3, updatedReplicas: 1, readyReplicas: 2}
      pods:
        items:
          - &new-operator
            metadata: {name: new, creationTimestamp: "2025-12-31T23:59:00Z"}
            spec: {containers: *operator-containers}
            status: &creating {containerStatuses: [{state: {waiting: {reason: ContainerCreating}}}]}
          - {<<: *new-operator, metadata: {name: evicted}, status: {phase: Failed}}
    findings: [&incomplete "waiting workloads: the rollout of the operator is incomplete"]
  - id: new-operator-lacks-its-image
    facts:
      deployments: *surging
      pods: {items: [{<<: *new-operator, status: &no-image {containerStatuses: [{state: {waiting: {reason: ErrImagePull}}}]}}]}
    findings: ["bad workloads: pod new is not Ready: ErrImagePull"]
  - id: new-operator-is-unschedulable
    facts:
      deployments: *surging
      pods:
        items:
          - <<: *new-operator
            status: {conditions: [{type: PodScheduled, status: "False", reason: Unschedulable, lastTransitionTime: "2025-12-31T23:59:50Z"}]}
    findings: ["bad workloads: pod new is not Ready: Unschedulable"]
  - id: new-operator-runs-between-crashes
    facts:
      deployments: *surging
      pods:
        items:
          - <<: *new-operator
            status: {phase: Running, containerStatuses: [{restartCount: 1, state: {running: {startedAt: "2025-12-31T23:59:59Z"}}}]}
    findings: ["bad workloads: pod new is not Ready: Running"]
  - id: new-operator-never-becomes-ready
    facts:
      deployments: *surging
      pods:
        items:
          - <<: *new-operator
            metadata: {name: new, creationTimestamp: "2025-12-31T23:57:00Z"}
            status: {phase: Running, containerStatuses: [{state: {running: {startedAt: "2025-12-31T23:57:59Z"}}}]}
    findings: ["bad workloads: pod new is not Ready: Running"]
  - id: new-operator-exceeds-a-quota
    facts:
      deployments: {items: [{<<: *surge, status: {<<: *surge-status, conditions: [{type: ReplicaFailure, status: "True", message: quota}]}}]}
    findings: ["bad workloads: the rollout of the operator is stalled: quota"]
  - id: operator-exceeds-its-progress-deadline
    facts:
      deployments: {items: [{<<: *surge, status: {<<: *surge-status, conditions: [{type: Progressing, reason: ProgressDeadlineExceeded}]}}]}
    findings: ["bad workloads: the rollout of the operator is stalled"]
  - id: operator-rollout-is-paused
    facts: {deployments: {items: [&paused {<<: *surge, spec: {<<: *surge-spec, paused: true}}]}}
    findings: ["bad workloads: the rollout of the operator is paused"]
  - id: paused-operator-is-up-to-date
    facts: {deployments: {items: [{<<: *paused, status: {replicas: 2, updatedReplicas: 2, readyReplicas: 2}}]}}
    findings: []
  - id: operator-edit-is-not-observed
    facts:
      deployments:
        items: [{<<: *surge, metadata: {name: controller, namespace: ns, generation: 2}, status: {observedGeneration: 1, readyReplicas: 2}}]
    findings: [*incomplete]
  - id: surging-speaker-lacks-its-image
    facts: {pods: {items: [{metadata: {name: new}, spec: {containers: *ours}, status: *no-image}]}}
    findings: ["bad workloads: pod new is not Ready: ErrImagePull"]
  - id: new-canary-is-being-created
    facts:
      daemonsets: &canary-rollout
        items:
          - *speaker
          - {metadata: *canary, spec: {template: {metadata: *canary}}, status: {desiredNumberScheduled: 1}}
      pods: {items: [&new-canary {metadata: {<<: *canary, creationTimestamp: "2025-12-31T23:59:00Z"}, status: *creating}]}
    findings: ["waiting workloads: the rollout of the canary is incomplete"]
  - id: new-canary-lacks-its-image
    facts: {daemonsets: *canary-rollout, pods: {items: [{<<: *new-canary, status: *no-image}]}}
    findings: ["bad workloads: pod canary is not Ready: ErrImagePull"]
  - id: new-canary-is-rejected
    facts: {daemonsets: *canary-rollout}
    findings: ["bad workloads: 0 of 1 canary pods are Ready"]
  - id: settings-are-not-observed
    facts:
      metallbs:
        items:
          - metadata: {name: metallb, generation: 2}
            spec: {dataPlane: {enabled: true}}
            status: {conditions: [{type: Available, status: "True", observedGeneration: 1}]}
    findings: ["waiting rollout: the operator has not applied the spec"]

  - id: rollout-stopped
    facts:
      metallbs:
        items:
          - metadata: {name: metallb}
            spec: {dataPlane: {enabled: true}}
            status: {conditions: [{type: Degraded, status: "True", message: "speaker not ready on n3"}]}
          - metadata: {name: other}
            spec: {dataPlane: {enabled: true}}
            status: {conditions: [{type: Degraded, status: "False"}, {type: Progressing, status: "True", message: "1 of 3"}]}
    findings:
      - "bad rollout: MetalLB metallb is Degraded: speaker not ready on n3"
      - "note rollout: MetalLB other is Progressing: 1 of 3"
  - id: no-metallb-resource
    facts: {metallbs: {items: []}}
    findings: ["note rollout: there is no MetalLB resource"]
  - id: helm
    facts:
      deployments: &helm-operator
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              replicas: 2
              template:
                spec:
                  containers:
                    - {image: metallb-c:latest, command: [/operator], args: [--manage-speakers=false], env: [{name: METALLB_POD_NAME}]}
            status: {readyReplicas: 2}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec:
              template:
                spec:
                  containers:
                    - {image: metallb-c:latest, command: [/speaker], args: [--data-plane=true], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}
            status: {desiredNumberScheduled: 1, updatedNumberScheduled: 1, numberReady: 1}
      metallbs: {items: []}
    findings: []
  - id: helm-with-the-default-bypass
    facts:
      deployments: *helm-operator
      daemonsets: {items: [{<<: *bypassing, status: {desiredNumberScheduled: 1, updatedNumberScheduled: 1, numberReady: 1}}]}
      metallbs: {items: []}
    findings: []
  - id: helm-rollout-and-stray-resource
    facts: {deployments: *helm-operator}
    findings:
      - "note data-plane: the data plane is disabled"
      - "warning rollout: the MetalLB resource is ignored"
      - "note rollout: DaemonSet speaker has updated 0 of 1 nodes"

  # leader election and clock skew
  - id: lease-expired
    facts:
      lease: {spec: {holderIdentity: controller-1, leaseDurationSeconds: 15, renewTime: "2025-12-31T23:59:00.000000Z"}}
    findings: ["bad leader: the Lease of controller-1 expired 45 s ago"]
  - id: leader-election-off
    facts:
      lease: null
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              replicas: 1
              template: {spec: {containers: [{command: [/operator], args: [--leader-elect=false], env: [{name: METALLB_POD_NAME}]}]}}
            status: {readyReplicas: 1}
    findings: ["note leader: leader election is turned off"]
  - id: late-replies
    delays: {lease: 40, node-leases: 90}
    facts:
      lease: {spec: {holderIdentity: c, leaseDurationSeconds: 15, renewTime: "2026-01-01T00:00:39.000000Z"}}
      node-leases: {items: [{metadata: {name: n1}, spec: {renewTime: "2026-01-01T00:01:29.000000Z"}}]}
    findings: []
  - id: lease-expires-before-a-late-reply
    delays: {lease: 40}
    findings: ["bad leader: the Lease of controller-1 expired 25 s ago"]
  - id: no-leader
    facts: {lease: {spec: {holderIdentity: "", leaseDurationSeconds: 1}}}
    findings: ["bad leader: the operator has no leader"]
  - id: leader-hands-over-to-a-new-pod
    facts: {lease: &released {spec: {renewTime: "2025-12-31T23:59:30Z"}}, pods: {items: [*new-operator]}}
    findings: ["waiting leader: the operator is electing"]
  - id: leader-hands-over-to-a-standby
    facts: {lease: &just-released {spec: {renewTime: "2025-12-31T23:59:59Z"}}, pods: &standby {items: [{<<: *new-operator, status: *is-ready}]}}
    findings: ["waiting leader: the operator is electing"]
  - id: standby-does-not-take-over
    facts: {lease: *released, pods: *standby}
    findings: ["bad leader: the operator has no leader"]
  - id: new-pods-never-take-over
    facts: {lease: {spec: {renewTime: "2025-12-31T23:57:00Z"}}, pods: {items: [*new-operator]}}
    findings: ["bad leader: the operator has no leader"]
  - id: successor-of-the-leader-lacks-its-image
    facts:
      lease: *just-released
      pods:
        items:
          - {<<: *new-operator, status: *no-image}
          - {<<: *new-operator, metadata: {name: old, deletionTimestamp: "2026-01-01T00:00:05Z"}, status: *is-ready}
    findings: ["bad leader: the operator has no leader"]
  - id: operator-clock-ahead
    facts:
      lease: {spec: {holderIdentity: c, leaseDurationSeconds: 15, renewTime: "2026-01-01T00:01:00.000000Z"}}
    findings: ["bad clocks: the clock of the operator is 60 s ahead"]
  - id: node-clock-ahead
    facts: {node-leases: {items: [{metadata: {name: n1}, spec: {renewTime: "2026-01-01T00:00:09.000000Z"}}]}}
    findings: ["bad clocks: the clock of node n1 is 9 s ahead"]
  - id: node-clock-behind
    facts: {node-leases: {items: [{metadata: {name: n1}, spec: {renewTime: "2025-12-31T23:58:00.000000Z"}}]}}
    findings: ["bad clocks: the clock of node n1 seems to be 120 s behind"]
  - id: dead-node-is-not-clock-skew
    facts:
      node-leases: {items: [{metadata: {name: n2}, spec: {renewTime: "2025-12-31T23:58:00.000000Z"}}]}
    findings: []
  - id: server-time-unknown
    now: 0
    findings:
      - "unknown leader: not checked: the age of the Lease is unknown"
      - "unknown clocks: not checked: the API server sent no Date header"

  # webhook
  - id: webhook-not-registered
    facts: {webhook: null, probe: {status: 201, message: ""}}
    findings: ["bad webhook: no webhook is registered"]
  - id: webhook-not-called
    facts: {probe: {status: 201, message: ""}}
    findings: ["bad webhook: an invalid test pool was accepted"]
  - id: webhook-unreachable
    facts: {probe: {status: 500, message: 'failed calling webhook "x": timeout'}}
    findings: ["bad webhook: the API server's request to the webhook failed: failed calling webhook"]
  - id: old-webhook-registration
    facts: {probe: {status: 500}, old-webhook: {webhooks: [&old-webhook {name: ipaddresspoolvalidationwebhook.metallb.io}]}}
    findings: [&old-registration "bad webhook: ValidatingWebhookConfiguration validating-webhook-configuration still has"]
    fix: kubectl delete validatingwebhookconfiguration validating-webhook-configuration
  - id: registration-of-another-project
    facts: {old-webhook: {webhooks: [&other-webhook {name: x.metallb.io.example.org}]}}
    findings: []
  - id: registration-shared-with-another-project
    facts: {old-webhook: {webhooks: [*old-webhook, *other-webhook]}}
    findings: [*old-registration]
    fix: remove only the webhooks whose names end in .metallb.io
  - id: webhook-test-forbidden
    facts: {probe: {status: 403, details: {kind: ipaddresspools}, message: 'ipaddresspools is forbidden: User "u" cannot create'}}
    findings: ["unknown webhook: not checked: ipaddresspools is forbidden"]

  # RBAC permissions
  - id: permission-missing
    permissions:
      - {account: controller, permission: patch services/status, allowed: false}
      - {account: speaker, permission: list nodes, allowed: true}
    findings: ["bad rbac: controller cannot patch services/status"]
  - id: permissions-of-metallbs-speakers-missing
    permissions:
      - {account: speaker, permission: list namespaces, allowed: false, ofMetalLB: true}
      - {account: speaker, permission: list secrets in ns, allowed: false, ofMetalLB: true}
    findings: ["bad rbac: MetalLB's remaining speakers would keep their VIPs but announce nothing after a restart: speaker cannot list namespaces, list secrets"]
  - id: six-permissions-missing
    permissions:
      - {account: speaker, permission: a, allowed: false}
      - {account: speaker, permission: b, allowed: false}
      - {account: speaker, permission: c, allowed: false}
      - {account: speaker, permission: d, allowed: false}
      - {account: speaker, permission: e, allowed: false}
      - {account: speaker, permission: f, allowed: false}
    findings: ["bad rbac: speaker cannot a, b, c and 3 more"]
  - id: own-permission-missing
    permissions: [{account: "", permission: create ipaddresspools, allowed: false}]
    findings: ["note rbac: the current user cannot create ipaddresspools"]
  - id: reviews-not-allowed
    permissions: [{account: controller, permission: a, allowed: false, problem: you may not ask}]
    findings: ["unknown rbac: not checked: you may not ask"]

  # kube-proxy
  - id: ipvs-without-strict-arp
    facts: {kube-proxy: {data: {config.conf: "kind: KubeProxyConfiguration\nmode: ipvs\n"}}}
    findings: ["note kube-proxy: mode ipvs without strictARP: harmless until"]
  - id: ipvs-strict
    facts: {kube-proxy: &strict {data: {config.conf: "kind: KubeProxyConfiguration\nmode: ipvs\nipvs: {strictARP: true}\n"}}}
    findings: []
  - id: ipvs-on-a-node-without-a-speaker
    facts:
      kube-proxy: *strict
      pods: {items: [*checked1]}
      configurationstates: {items: [{status: {health: {node: n1, state: Up}}}]}
      nodes: {items: [{metadata: {name: n1}, status: *is-ready}, {metadata: {name: n2}, status: *is-ready}]}
    findings: ["note kube-proxy: strictARP is not checked on n2"]
  - id: default-mode
    facts: {kube-proxy: {data: {config.conf: "kind: KubeProxyConfiguration\n"}}}
    findings: []
  - id: no-proxy-config
    facts: {kube-proxy: null}
    findings: ["note kube-proxy: there is no kube-proxy ConfigMap"]
  - id: other-content
    facts: {kube-proxy: {data: {config.conf: "kind: Other", kubeconfig: "a: ["}}}
    findings: ["note kube-proxy: not checked: ConfigMap kube-system/kube-proxy contains no KubeProxyConfiguration"]

  # other load balancers
  - id: metallb-also-installed
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              replicas: 1
              template: {spec: {containers: [{image: i, command: [/operator], env: [{name: METALLB_POD_NAME}]}]}}
            status: {readyReplicas: 1}
          - metadata: {name: metallb-controller, namespace: other}
            spec: {template: {spec: {containers: [{image: "quay.io/metallb/controller:v0.14.9"}]}}}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
            status: {desiredNumberScheduled: 1, numberReady: 1}
          - metadata: {name: metallb-speaker, namespace: metallb-system}
            spec: {template: {spec: {containers: [{image: "docker.io/bitnami/metallb-speaker@sha256:00"}]}}}
    findings:
      - "warning metallb: MetalLB's controller is also running: other/metallb-controller with image quay.io/metallb/controller:v0.14.9"
      - "bad metallb: MetalLB's speaker is also running: metallb-system/metallb-speaker"
  - id: migration-would-change-an-ip
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec: {template: {spec: {containers: [{image: "quay.io/metallb/controller:v0.14.9"}]}}}
      daemonsets: {items: []}
      services:
        items:
          - metadata: {name: web, namespace: shop}
            spec: {type: LoadBalancer, clusterIP: 10.96.0.9, clusterIPs: [10.96.0.9], ports: [{port: 80}]}
            status: {loadBalancer: {ingress: [{ip: 203.0.113.7}]}}
    findings:
      - "bad migration: Service shop/web would change from 203.0.113.7 to 198.51.100."
  - id: migration-of-nodes-without-an-image
    facts:
      deployments: {items: []}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {containers: &metallb-speaker [{image: "quay.io/metallb/speaker:v0.14.9"}]}}}
      pods:
        items:
          - {metadata: {name: s1}, spec: {nodeName: pi1, containers: *metallb-speaker}}
          - {metadata: {name: s2}, spec: {nodeName: pi2, containers: *metallb-speaker}}
          - {metadata: {name: c}, spec: {nodeName: pi3, containers: [{image: "quay.io/metallb/controller:v0.14.9"}]}}
      nodes:
        items:
          - metadata: {name: n1, labels: {kubernetes.io/arch: amd64}}
          - metadata: {name: n2, labels: {kubernetes.io/arch: arm64}}
          - metadata: {name: pi1, labels: {kubernetes.io/arch: arm}}
          - metadata: {name: pi2, labels: {kubernetes.io/arch: arm}}
          - metadata: {name: pi3, labels: {kubernetes.io/arch: arm}}
          - metadata: {name: z, labels: {kubernetes.io/arch: s390x}}
    findings:
      - "bad speaker-only: pi1, pi2 have the architecture arm, for which metallb-c has no image"
      - "bad migration: pi3 has the architecture arm"
      - "warning migration: z has the architecture s390x"
  - id: migration-of-unchanged-manifests
    facts:
      deployments: {items: []}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec:
              template:
                metadata: {labels: {app: metallb, component: speaker}, annotations: {prometheus.io/scrape: "true"}}
                spec:
                  dnsPolicy: ClusterFirst
                  hostNetwork: true
                  nodeSelector: {kubernetes.io/os: linux}
                  tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}]
                  volumes: [{name: memberlist}, {name: frr-conf}]
                  initContainers: [{name: cp-frr-files, image: frr}]
                  containers:
                    - {name: frr, image: frr}
                    - image: quay.io/metallb/speaker:v0.14.2
                      args: [--port=9120, --log-level=info]
                      resources: {}
                      env: [{name: METALLB_ML_BIND_ADDR, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
    findings: []
  - id: migration-of-a-controller-on-the-control-plane
    facts:
      daemonsets: {items: []}
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              template:
                spec:
                  tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}]
                  containers: [{image: "metallb/controller:v0.14.2"}]
    findings: []
  - id: migration-would-lose-settings
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{image: "metallb/controller:v0.13.12"}]}}}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns, ownerReferences: [{kind: Addon, name: metallb}]}
            spec: &customized
              template:
                metadata: {labels: {app: metallb, team: net}}
                spec:
                  tolerations: [{key: kept, operator: Exists}, {key: ingress, operator: Exists}]
                  nodeSelector: {kubernetes.io/os: linux, kept: "true", edge: "true"}
                  affinity: {nodeAffinity: {}}
                  dnsPolicy: ClusterFirstWithHostNet
                  imagePullSecrets: [{name: mirror}]
                  volumes: [{name: certs}]
                  containers:
                    - image: quay.io/metallb/speaker:v0.13.12
                      args: [--port=7472, --lb-class, lb, --ignore-exclude-lb=false, --unknown=secret]
                      env: [{name: METALLB_BGP_TYPE, value: frr-k8s}, {name: METALLB_ML_BIND_PORT, value: "7000"}, {name: TZ, value: UTC}]
                    - {name: proxy, image: proxy}
      metallbs:
        items:
          - metadata: {name: metallb, namespace: ns}
            spec: {speakerTolerations: [{key: kept, operator: Exists}], nodeSelector: {kept: "true"}}
      configmaps:
        items: [{metadata: {name: metallb-excludel2}, data: {excludel2.yaml: "announcedInterfacesToExclude: [^lo$, ^storage0$]"}}]
    findings:
      - "bad migration: MetalLB's speaker: the toleration of ingress would be lost without spec.speakerTolerations"
      - "bad migration: MetalLB's speaker: the node selector edge would be lost without spec.nodeSelector"
      - "bad migration: MetalLB's speaker: affinity would be lost without spec.speakerConfig.affinity"
      - "warning migration: MetalLB's speaker: --port=7472 would be lost; metrics would be served with HTTPS"
      - "bad migration: MetalLB's speaker: --lb-class=lb would be lost without spec.loadBalancerClass"
      - "warning migration: MetalLB's speaker: flag --unknown would be lost"
      - "warning migration: MetalLB's speaker: METALLB_ML_BIND_PORT=7000 would be lost; the new speakers would gossip on port 7946"
      - "warning migration: MetalLB's speaker: variable TZ would be lost"
      - "warning migration: MetalLB's speaker: container proxy would be lost"
      - "warning migration: MetalLB's speaker: field imagePullSecrets would be lost"
      - "warning migration: MetalLB's speaker: field dnsPolicy would be lost"
      - "warning migration: MetalLB's speaker: pod label team would be lost"
      - "warning migration: MetalLB's speaker: volume certs would be lost"
      - "bad migration: ConfigMap metallb-excludel2: the exclusion of ^storage0$ would be lost"
      - "warning migration: frr-k8s would keep running"
      - "warning migration: MetalLB's speaker is older than v0.14.2"
      - "warning migration: MetalLB's controller: the toleration of all taints would be lost"
      - "warning migration: MetalLB's speaker is owned by Addon metallb"
  - id: migration-with-helm-keeps-the-values
    facts:
      deployments: {items: []}
      daemonsets:
        items: [{metadata: {name: metallb-speaker, namespace: ns, labels: {app.kubernetes.io/managed-by: Helm}}, spec: *customized}]
    findings:
      - "warning migration: MetalLB's speaker: its metrics would move"
      - "warning migration: MetalLB's speaker is older than v0.14.2"
  - id: migration-with-helm-moves-the-metrics-and-keeps-the-defaults-of-frr
    facts:
      deployments: {items: []}
      daemonsets:
        items:
          - metadata: &of-release
              name: metallb-speaker
              namespace: ns
              labels: &release-labels {app.kubernetes.io/managed-by: Helm, app.kubernetes.io/instance: lb}
              annotations: &release-name {meta.helm.sh/release-name: lb}
            spec:
              template:
                metadata: {labels: *release-labels}
                spec: {containers: [{image: "metallb/speaker:v0.15.3", args: [--port=8080], env: &frr-k8s-mode [{name: METALLB_BGP_TYPE, value: frr-k8s}]}]}
          - &kept-frr-k8s
            metadata: &bundled
              name: frr-k8s
              namespace: ns
              labels: {app.kubernetes.io/name: frr-k8s, app.kubernetes.io/instance: lb}
              annotations: {<<: *release-name, helm.sh/resource-policy: keep}
      frrconfigurations: {items: []}
      bgppeers: {items: [{metadata: &tor {name: tor, namespace: ns}, spec: &tor-spec {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1}}]}
    findings:
      - "warning migration: MetalLB's speaker: its metrics would move from HTTP to HTTPS, and from port 7472 to 9120"
      - "warning migration: BGPPeer tor: the router ID would be"
  - id: migration-from-an-unprepared-frr-k8s
    facts: &unprepared
      deployments: {items: []}
      daemonsets:
        items:
          - &chart-speaker
            metadata: *of-release
            spec: {template: {metadata: {labels: *release-labels}, spec: {containers: [{image: metallb/speaker, env: *frr-k8s-mode}]}}}
          - metadata: {<<: *bundled, annotations: *release-name}
      bgppeers: {items: [{metadata: *tor, spec: {<<: *tor-spec, routerID: 10.0.0.1}}]}
      frrconfigurations: &of-metallb
        items:
          - metadata: {name: metallb-n1, namespace: ns}
            spec: &frr-n1 {nodeSelector: {matchLabels: {kubernetes.io/hostname: n1}}, bgp: {routers: [{neighbors: [{address: 192.0.2.1}]}]}}
    findings:
      - "bad migration: the upgrade would delete DaemonSet frr-k8s"
    fix: before you upgrade, follow "Move BGP from the bundled frr-k8s" in the migration guide
  - id: migration-from-frr-k8s-without-peers
    facts: {<<: *unprepared, bgppeers: {items: []}}
    findings: []
  - id: migration-from-a-prepared-frr-k8s
    facts: &prepared
      <<: *unprepared
      daemonsets: {items: [*chart-speaker, *kept-frr-k8s]}
    findings: []
  - id: migration-with-unreadable-frr-configurations
    facts: {<<: *prepared, frrconfigurations: timeout}
    findings: ["unknown migration: not checked: timeout"]
  - id: migration-with-the-users-frr-configurations
    facts:
      <<: *prepared
      frrconfigurations: &users-frr
        items:
          - {metadata: {name: metallb-n1-import, namespace: ns}, spec: *frr-n1}
          - {metadata: {name: metallb-n1, namespace: other}, spec: {<<: *frr-n1, bgp: {routers: [{vrf: red, neighbors: [{address: 192.0.2.1}]}]}}}
    findings:
      - "bad migration: FRRConfiguration ns/metallb-n1-import would keep the session of BGPPeer tor"
      - "warning migration: FRRConfiguration other/metallb-n1 needs frr-k8s"
  - id: migration-with-argo-cd-2-which-ignores-helms-policy
    facts:
      <<: *prepared
      daemonsets:
        items:
          - {<<: *chart-speaker, metadata: {<<: *of-release, annotations: {}}}
          - metadata: {<<: *bundled, annotations: {helm.sh/resource-policy: keep}}
    findings: ["warning migration: Argo CD or a similar tool manages MetalLB", "bad migration: the upgrade would delete DaemonSet frr-k8s"]
    fix: before you sync, follow "Protect frr-k8s from pruning" in the migration guide
  - id: migration-with-gitops-from-the-manifest-with-frr-k8s
    facts:
      deployments: {items: []}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns, labels: {kustomize.toolkit.fluxcd.io/name: lb}}
            spec: {template: {spec: {containers: [{image: metallb/speaker, env: *frr-k8s-mode}]}}}
      metallbs: {items: [{metadata: {name: metallb, namespace: ns}, spec: {bgpBackend: frr-k8s}}]}
    findings: ["warning migration: Flux manages MetalLB", "warning migration: metallb-c.yaml does not include frr-k8s"]
  - id: migration-drops-fields-of-a-later-metallb
    facts:
      deployments: {items: []}
      daemonsets: {items: [{metadata: {name: speaker, namespace: ns}, spec: {template: {spec: {containers: [{image: metallb/speaker, env: *frr-k8s-mode}]}}}}]}
      metallbs: {items: [{metadata: {name: metallb, namespace: ns}, spec: {bgpBackend: frr-k8s}}]}
      bgpadvertisements: {items: [{metadata: {name: standby, namespace: ns}, spec: {asPathPrepend: 3, med: 10}}]}
    findings:
      - "warning speaker-only: BGPAdvertisement standby: spec.med is not supported, and would be ignored by the speakers"
      - "bad migration: BGPAdvertisement standby: spec.med is not supported, and would be dropped"
  - id: migration-with-flux
    facts:
      deployments: {items: []}
      daemonsets: {items: [{<<: *chart-speaker, metadata: {<<: *of-release, labels: {<<: *release-labels, helm.toolkit.fluxcd.io/name: lb}}}]}
    findings: ["warning migration: Flux manages MetalLB"]
    fix: follow "Migrate with GitOps" in the migration guide
  - id: migration-with-gitops-patches-the-deployments
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns, annotations: {argocd.argoproj.io/tracking-id: "lb:apps/Deployment:ns/controller"}}
            spec: {template: {spec: {containers: [{image: metallb/controller, resources: {requests: {cpu: 100m}}, args: [--log-level=debug]}]}}}
      daemonsets: {items: []}
    findings:
      - "warning migration: Argo CD manages MetalLB"
      - "warning migration: MetalLB's controller: resources would be lost"
      - "warning migration: MetalLB's controller: --log-level=debug would be lost without spec.logLevel"
    fix: patch the Deployments controller and webhook-server of metallb-c.yaml in your repository, not the MetalLB resource
  - id: migration-from-the-metallb-operator
    facts: &of-operator
      deployments:
        items:
          - &operators-controller
            metadata: &operator-owned {name: controller, namespace: ns, labels: {app.kubernetes.io/managed-by: Helm}, ownerReferences: [{kind: MetalLB, name: metallb}]}
            spec: {template: {spec: {containers: [{image: metallb/controller, args: [--webhook-mode=disabled], env: [{name: METALLB_ML_SECRET_NAME, value: metallb-memberlist}]}]}}}
          - &metallb-operator {metadata: &operator-name {name: metallb-operator-controller-manager, namespace: ns}}
          - &operators-webhooks
            metadata: {name: metallb-operator-webhook-server, namespace: ns}
            spec: {template: {metadata: &webhook-component {labels: {component: webhook-server}}, spec: {containers: [{image: metallb/controller}]}}}
      daemonsets:
        items:
          - metadata: {<<: *operator-owned, name: speaker}
            spec: {template: {spec: {containers: [{image: metallb/speaker, env: [{name: METALLB_BGP_TYPE, value: frr}, {name: METALLB_ML_BIND_PORT, value: "7000"}]}]}}}
      bgppeers: {items: [{metadata: *tor, spec: {<<: *tor-spec, routerID: 10.0.0.1}}]}
      configmaps: {items: [{metadata: {name: metallb-excludel2}, data: {excludel2.yaml: "announcedInterfacesToExclude: [^lo$]"}}]}
    findings:
      - &by-operator "bad migration: the MetalLB Operator is running"
      - &operators-port "warning migration: MetalLB's speaker: METALLB_ML_BIND_PORT=7000 would be lost"
      - "warning migration: BGPPeer tor: the native backend has different defaults from FRR"
    fix: follow "Migrate from the MetalLB Operator" in the migration guide
  - id: migration-from-the-stopped-metallb-operator
    facts:
      <<: *of-operator
      deployments: {items: [*operators-controller]}
      metallbs: {items: [{metadata: {name: metallb, namespace: ns}, spec: {bgpBackend: frr}}]}
    findings: [*operators-port]
  - id: migration-from-the-metallb-operator-without-a-resource
    facts: {deployments: {items: [*metallb-operator, *operators-webhooks]}, daemonsets: {items: []}}
    findings: [*by-operator]
  - id: migration-from-olm
    facts:
      <<: *of-operator
      deployments: {items: [*operators-controller, {metadata: {<<: *operator-name, ownerReferences: [{kind: ClusterServiceVersion}]}}]}
    findings: ["bad migration: OLM manages the MetalLB Operator"]
  - id: installed-over-the-metallb-operator
    facts: {deployments: {items: [*operators-controller, *metallb-operator]}}
    findings: &two-operators ["bad metallb: metallb-c was installed while the MetalLB Operator is running"]
    fix: follow "Migrate from the MetalLB Operator" in the migration guide, from its first step
  - id: overwritten-by-the-metallb-operator
    facts:
      <<: *of-operator
      deployments:
        items:
          - *operators-controller
          - *metallb-operator
          - {metadata: {name: webhook-server, namespace: ns}, spec: {template: {metadata: *webhook-component}}}
    findings: *two-operators
  - id: migration-with-missing-references
    facts:
      <<: *prepared
      bgpadvertisements: {items: [{metadata: {name: forgotten, namespace: ns}, spec: {communities: [undefined]}}]}
      bgppeers:
        items:
          - {metadata: *tor, spec: {<<: *tor-spec, routerID: 10.0.0.1, passwordSecret: {name: deleted}}}
          - {metadata: {name: tor2, namespace: ns}, spec: {<<: *tor-spec, peerAddress: 192.0.2.2, routerID: 10.0.0.1, bfdProfile: deleted}}
    findings:
      - "bad speaker-only: BGPPeer tor would be rejected: spec.passwordSecret"
      - "bad speaker-only: BGPPeer tor2 would be rejected: spec.bfdProfile"
      - "bad speaker-only: BGPAdvertisement forgotten would be rejected: spec.communities[0]"
      - "warning migration: BGPPeer tor2: BFD would stop"
    fix: correct or delete the object first; a new speaker that has to skip an object stops the rollout
  - id: migration-with-a-dead-node
    facts:
      <<: *prepared
      pods: &metallb-on-n1 {items: [{metadata: {name: s1}, spec: {nodeName: n1, containers: *metallb-speaker}}]}
      nodes:
        items:
          - {metadata: {name: n1}, status: &node-is-dead {conditions: [{type: Ready, status: Unknown}]}}
          - {metadata: {name: without-speaker}, status: *node-is-dead}
    findings: ["bad speaker-only: n1 is not Ready, which would stop the speakers' rollout"]
  - id: old-speaker-gossips
    facts: &half-migrated
      nodes: {items: [{metadata: {name: n1}, status: *is-ready}, {metadata: {name: n2}, status: *is-ready}, {metadata: {name: n3}, status: *is-ready}]}
      pods:
        items:
          - *checked1
          - *checked2
          - &held {metadata: {name: old}, spec: {nodeName: n3, containers: *metallb-speaker}, status: *is-ready}
      configurationstates:
        items: [&hears-n3 {status: {health: {node: n2, state: Up, peers: [{node: n3, state: GossipOnly, lastTransitionTime: "2025-12-31T23:59:00Z"}]}}}]
    findings: [&still-runs "warning metallb: MetalLB's speaker still runs on n3"]
  - id: old-speaker-does-not-gossip
    facts: &split
      <<: *half-migrated
      configurationstates:
        items:
          - &misses-n3
            status: {health: {node: n1, state: Up, imbalance: {vips: 9, fairShare: 3}, peers: [{node: n3, state: Stopped, lastTransitionTime: "2025-12-31T23:58:00Z"}]}}
    findings: &split-brain [*still-runs, "bad node-health: MetalLB's speaker on n3 does not gossip with the new speakers"]
  - id: old-speaker-gossips-with-only-one-of-ours
    facts: {<<: *half-migrated, configurationstates: {items: [*misses-n3, *hears-n3]}}
    findings: *split-brain
  - id: old-speaker-behind-a-firewall
    facts: {<<: *half-migrated, configurationstates: {items: [{status: {health: {node: n1, state: Up, peers: [{node: n3, state: Down}]}}}]}}
    findings: *split-brain
  - id: old-speaker-missed-only-by-a-dead-node
    facts:
      <<: *half-migrated
      configurationstates:
        items: [*misses-n3, {status: {health: {node: n2, state: Up, peers: [{node: n1, state: Down}, {node: n3, state: GossipOnly}]}}}]
    findings: [*still-runs, "bad node-health: node n1 is Down"]
  - id: old-speaker-is-not-ready
    facts: {<<: *split, pods: {items: [*checked1, *checked2, {<<: *held, status: {}}]}}
    findings: &no-split-brain [*still-runs, warning layer2-balance]
  - id: old-speaker-is-terminating
    facts: {<<: *split, pods: {items: [*checked1, *checked2, {<<: *held, metadata: {name: old, deletionTimestamp: "2026-01-01T00:00:02Z"}}]}}
    findings: *no-split-brain
  - id: old-speaker-has-just-restarted
    facts:
      <<: *split
      pods: {items: [*checked1, *checked2, {<<: *held, status: {conditions: [{type: Ready, status: "True", lastTransitionTime: "2025-12-31T23:59:58Z"}]}}]}
    findings: *no-split-brain
  - id: frr-k8s-left-behind
    facts: &leftover
      daemonsets: {items: [{<<: *speaker, metadata: *of-release}, *kept-frr-k8s]}
      frrconfigurations: {items: []}
    findings: ["warning frr-k8s: DaemonSet frr-k8s is left over"]
  - id: frr-k8s-left-behind-with-bfd
    facts:
      <<: *leftover
      bfdprofiles: {items: [{metadata: {name: fast, namespace: ns}}]}
      bgppeers: {items: [{metadata: *tor, spec: {<<: *tor-spec, bfdProfile: fast}}]}
    findings: [note bgp-sessions, "bad frr-k8s: DaemonSet frr-k8s is left over"]
  - id: frr-k8s-kept-for-the-user
    facts: {<<: *leftover, frrconfigurations: *users-frr}
    findings: []
  - id: frr-k8s-still-serves-metallbs-speaker
    facts: {<<: *leftover, frrconfigurations: *of-metallb, pods: *metallb-on-n1}
    findings: ["warning metallb: MetalLB's speaker still runs on n1", "waiting frr-k8s: frr-k8s has the BGP sessions on n1"]
  - id: migration-with-helm-keeps-metrics-that-already-use-https
    facts:
      deployments: {items: []}
      daemonsets:
        items:
          - metadata: {name: metallb-speaker, namespace: ns, labels: {app.kubernetes.io/managed-by: Helm}}
            spec: {template: {spec: {containers: [{image: "metallb/speaker:v0.16.1", args: [--port=7472]}]}}}
    findings: []
  - id: migration-would-add-nodes-and-exclude-interfaces
    facts:
      deployments: {items: []}
      daemonsets: {items: [{metadata: {name: speaker, namespace: ns}, spec: {template: {spec: {containers: [{image: metallb/speaker}]}}}}]}
      nodes: {items: [{metadata: {name: n1, labels: {node-role.kubernetes.io/control-plane: ""}}}]}
      configmaps: {items: [{metadata: {name: metallb-excludel2}, data: {excludel2.yaml: "announcedInterfacesToExclude: []"}}]}
    findings:
      - "warning migration: MetalLB's speaker does not tolerate the taints of control plane nodes"
      - "warning migration: ConfigMap metallb-excludel2: interfaces that match ^docker.*, "
  - id: migration-keeps-the-speakers-on-the-control-plane
    facts:
      deployments: {items: []}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec:
              template:
                spec:
                  tolerations: [{key: node-role.kubernetes.io/control-plane, operator: Exists, effect: NoSchedule}]
                  containers: [{image: metallb/speaker}]
      nodes: &control-plane-node {items: [{metadata: {name: n1, labels: {node-role.kubernetes.io/control-plane: ""}}}]}
    findings: []
  - id: migration-of-speakers-that-tolerate-every-taint
    facts:
      deployments: {items: []}
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {tolerations: [{operator: Exists}], containers: [{image: metallb/speaker}]}}}
      nodes: *control-plane-node
    findings: ["bad migration: MetalLB's speaker: the toleration of all taints would be lost"]
  - id: frr-configurations-left-behind
    facts:
      frrconfigurations: &frr
        items:
          - {metadata: {name: metallb-n1, namespace: frr}, spec: *frr-n1}
          - {metadata: {name: metallb-extras, namespace: frr}, spec: {bgp: {routers: [{asn: 64512}]}}}
    findings: ["bad frr-k8s: FRRConfiguration frr/metallb-n1 is no longer updated"]
  - id: frr-configurations-in-use
    facts:
      frrconfigurations: *frr
      daemonsets:
        items:
          - <<: *speaker
            spec:
              template:
                spec:
                  containers: [{command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}, {name: METALLB_BGP_TYPE, value: frr-k8s}]}]
    findings: []
  - id: metallb-under-another-name
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              template:
                spec:
                  containers: [{image: "registry:5000/lb:1", env: [{name: METALLB_ML_SECRET_NAME}], command: [/controller]}]
    findings:
      - "bad metallb: MetalLB's controller is also running: ns/controller"
      - "bad workloads: the operator is not installed in namespace ns"
  - id: speaker-only-is-possible
    facts: &metallb-0-16
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec: {replicas: 1, template: {spec: {containers: [{image: metallb/controller}]}}}
            status: {readyReplicas: 1}
      daemonsets:
        items:
          - &daemonset-0-16
            metadata: {name: speaker, namespace: ns}
            spec:
              template:
                spec:
                  containers: &replaced
                    - &container-0-16
                      image: any:0.1.0
                      ports: [{name: metricshttps}]
                      env:
                        - &node-name {name: METALLB_NODE_NAME}
                        - &bind-address {name: METALLB_ML_BIND_ADDR, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
                        - &ml-labels {name: METALLB_ML_LABELS, value: app=metallb}
            status: {desiredNumberScheduled: 1, updatedNumberScheduled: 1, numberReady: 1}
      pods: {items: [{metadata: {name: s1}, spec: {nodeName: n1, containers: *replaced}, status: {conditions: [{type: Ready, status: "True"}]}}]}
    findings: []
  - id: speaker-only-without-a-permission-review
    facts: *metallb-0-16
    permissions: [{account: speaker, problem: forbidden}]
    findings: ["note speaker-only: MetalLB's speakers can be replaced if you have applied metallb-c-speaker-only.yaml for ServiceAccount speaker; not checked: forbidden"]
  - id: speaker-only-with-a-missing-image
    facts:
      <<: *metallb-0-16
      pods:
        items:
          - metadata: {name: s1}
            spec: {nodeName: n1, containers: *replaced}
            status: {containerStatuses: [{state: {waiting: {reason: ErrImagePull, message: not found}}}]}
    findings: ["bad speaker-only: pod s1 on node n1 is not Ready: ErrImagePull: not found"]
  - id: speaker-only-ignores-a-restart-of-metallb
    facts:
      <<: *metallb-0-16
      pods:
        items:
          - metadata: {name: starting, creationTimestamp: "2026-01-01T00:00:00Z"}
            spec: {nodeName: n1, containers: *replaced}
            status: {phase: Pending, containerStatuses: [{state: {waiting: {reason: ContainerCreating}}}]}
          - metadata: {name: terminating, deletionTimestamp: "2026-01-01T00:00:00Z"}
            spec: {nodeName: n2, containers: *replaced}
            status: {phase: Running, containerStatuses: [{ready: false}]}
    findings: []
  - id: speaker-only-needs-memberlist
    facts: &no-memberlist
      <<: *metallb-0-16
      daemonsets: {items: [{<<: *daemonset-0-16, spec: {template: {spec: {containers: [{<<: *container-0-16, env: [*node-name, *ml-labels]}]}}}}]}
    findings: ["note speaker-only: MetalLB's speakers cannot be replaced until you enable memberlist"]
  - id: speaker-only-has-stalled
    facts:
      <<: *no-memberlist
      pods:
        items:
          - {metadata: {name: s1}, spec: {containers: *replaced}, status: &restarted {containerStatuses: [{ready: false, restartCount: 2}]}}
          - {metadata: {name: s2}, spec: {containers: [{image: metallb/speaker}]}, status: {conditions: [{type: Ready, status: "True"}]}}
          - {metadata: {name: on-a-dead-node}, spec: {containers: [{image: metallb/speaker}]}}
    findings: ["bad speaker-only: MetalLB's speakers cannot be replaced until you enable memberlist"]
    fix: first restore MetalLB's image, because VIPs may be unreachable until then
  - id: speaker-only-ignores-an-upgrade-of-metallb
    facts:
      <<: *no-memberlist
      pods:
        items:
          - metadata: {name: starting}
            spec: {containers: [{image: "metallb/speaker:v0.16.1"}]}
            status: {containerStatuses: [{ready: false, restartCount: 0}]}
          - metadata: {name: terminating, deletionTimestamp: "2026-01-01T00:00:00Z"}
            spec: &earlier-version {containers: [{image: "metallb/speaker:v0.16.0"}]}
            status: *restarted
          - metadata: {name: on-a-dead-node}
            spec: *earlier-version
            status: {containerStatuses: [{ready: true, restartCount: 1}]}
    findings: ["note speaker-only: MetalLB's speakers cannot be replaced until you enable memberlist"]
  - id: speaker-only-excludes-the-sidecar
    facts:
      <<: *metallb-0-16
      daemonsets:
        items:
          - <<: *daemonset-0-16
            spec: {template: {spec: {containers: [{<<: *container-0-16, env: [*node-name, *bind-address, *ml-labels, {name: FRR_CONFIG_FILE, value: f}]}]}}}
    findings: ["note speaker-only: MetalLB's speakers cannot be replaced until you switch from the FRR sidecar"]
  - id: speaker-only-needs-0-16
    facts:
      <<: *metallb-0-16
      daemonsets: {items: [{<<: *daemonset-0-16, spec: {template: {spec: {containers: [{<<: *container-0-16, image: any, ports: [{name: monitoring}]}]}}}}]}
    findings: ["note speaker-only: MetalLB's speakers cannot be replaced until you upgrade MetalLB to 0.16"]
  # The upgrade of the chart would replace frr-k8s, but new speakers alone keep it.
  - id: speaker-only-changes-a-session
    facts: &with-bundled-frr-k8s
      <<: *metallb-0-16
      daemonsets:
        items:
          - <<: *daemonset-0-16
            metadata: &in-release {name: speaker, namespace: ns, labels: {app.kubernetes.io/managed-by: Helm, app.kubernetes.io/instance: lb},
                                   annotations: {meta.helm.sh/release-name: lb, helm.sh/resource-policy: keep}}
            spec:
              template:
                metadata: {labels: {app.kubernetes.io/instance: lb}}
                spec: {containers: [{<<: *container-0-16, env: [*node-name, *bind-address, *ml-labels, {name: METALLB_BGP_TYPE, value: frr-k8s}]}]}
          - metadata: {<<: *in-release, name: lb-frr-k8s, labels: {app.kubernetes.io/instance: lb, app.kubernetes.io/name: frr-k8s}}
      frrconfigurations: {items: []}
      bgppeers: {items: [{metadata: {name: tor, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, localASN: 3}}]}
    permissions: [{account: speaker, allowed: true}]
    findings:
      - "warning speaker-only: BGPPeer tor: spec.sourceAddress and spec.localASN, which MetalLB ignores with frr-k8s, would take effect"
      - "warning migration: BGPPeer tor: the router ID would be"
    passes: MetalLB's speakers can be replaced
  - id: speaker-only-has-changed-a-session
    facts:
      <<: *with-bundled-frr-k8s
      configurationstates: {items: [{metadata: {name: speaker-n1, annotations: {metallb.io/speaker-image: "any:0.1.0"}}}]}
    permissions: [{account: speaker, allowed: true}]
    findings:
      - "note bgp-sessions: BGPPeer tor: session not checked on n1"
      - "warning migration: BGPPeer tor: the router ID would be"
  - id: speaker-only-rejects-what-a-migration-accepts
    facts:
      <<: *with-bundled-frr-k8s
      bgppeers: {items: [{metadata: {name: tor, namespace: ns}, spec: {myASN: 1, peerASN: 2, peerAddress: 192.0.2.1, routerID: 192.0.2.9, password: "a\tb"}}]}
    permissions: [{account: speaker, allowed: true}]
    findings: ["bad speaker-only: BGPPeer tor would be rejected: spec.password"]
  - id: speaker-only-withdraws-a-vip
    facts:
      <<: *metallb-0-16
      pools: {items: [{metadata: {name: p, namespace: ns}, spec: {addresses: ["::ffff:203.0.113.0/120"]}}]}
      services: {items: [{metadata: {name: web, namespace: a}, spec: {type: LoadBalancer, clusterIP: 10.96.0.9}, status: {loadBalancer: {ingress: [{ip: 203.0.113.1}]}}}]}
      endpointslices: {items: [{metadata: {name: web, namespace: a, labels: {kubernetes.io/service-name: web}}, endpoints: [{addresses: [10.0.0.1]}]}]}
    findings:
      - "bad speaker-only: IPAddressPool p would be rejected"
      - "warning speaker-only: Service a/web: 203.0.113.1 would not be announced"
  - id: speaker-only-keeps-serving-a-sharer
    facts:
      <<: *metallb-0-16
      pods: {items: [&metallb-pod {metadata: {name: s1}, spec: {nodeName: n1, containers: *replaced}, status: {conditions: [{type: Ready, status: "True"}]}}]}
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {serviceSelectors: [{matchLabels: {age: old}}]}}]}
      services:
        items:
          - metadata: {name: old, namespace: a, labels: {age: old}, annotations: &sharing {metallb.io/allow-shared-ip: k}}
            spec: {type: LoadBalancer, clusterIP: 10.96.0.8, ports: [{port: 80}]}
            status: &one-ip {loadBalancer: {ingress: [{ip: 198.51.100.1}]}}
          - metadata: {name: young, namespace: a, annotations: *sharing}
            spec: {type: LoadBalancer, clusterIP: 10.96.0.9, ports: [{port: 81}]}
            status: *one-ip
      endpointslices:
        items:
          - {metadata: {name: old, namespace: a, labels: {kubernetes.io/service-name: old}}, endpoints: [{addresses: [10.0.0.1]}]}
          - {metadata: {name: young, namespace: a, labels: {kubernetes.io/service-name: young}}, endpoints: [{addresses: [10.0.0.1]}]}
      servicel2statuses: {items: [{metadata: {name: l2-1, namespace: ns}, status: {node: n1, serviceName: old, serviceNamespace: a}}]}
    findings: []
  - id: speaker-only-with-gitops
    facts:
      <<: *metallb-0-16
      daemonsets: {items: [{<<: *daemonset-0-16, metadata: {name: speaker, namespace: ns, labels: {kustomize.toolkit.fluxcd.io/name: lb}}}]}
    findings: ["warning speaker-only: Flux manages MetalLB, and would revert a manual change of the image", "warning migration: Flux manages MetalLB"]
    permissions: [{account: speaker, allowed: true}]
    passes: MetalLB's speakers can be replaced
  - id: speaker-only-is-healthy
    facts: &speaker-only
      <<: *metallb-0-16
      configurationstates: {items: [{metadata: {name: speaker-n1, annotations: {metallb.io/speaker-image: "any:0.1.0"}}}]}
    permissions: [{account: speaker, allowed: true}]
    findings: []
  - id: speaker-only-without-the-role
    facts: *speaker-only
    permissions: &denied [{account: lb-speaker, allowed: false}]
    findings: ["bad speaker-only: ServiceAccount lb-speaker cannot watch pods"]
  - id: speaker-only-without-a-controller
    facts:
      <<: *speaker-only
      deployments: {items: [{metadata: {name: controller, namespace: ns}, spec: {replicas: 0, template: {spec: {containers: [{image: metallb/controller}]}}}}]}
    permissions: [{account: speaker, allowed: true}]
    findings: ["bad workloads: the controller has spec.replicas: 0"]
    fix: kubectl -n ns scale deployment controller --replicas=1
  - id: migration-without-net-admin
    facts: {<<: *metallb-0-16, admission: *net-admin-denied}
    findings: ["bad migration: an admission policy denies the capability NET_ADMIN"]
  - id: migration-without-net-admin-is-prepared
    facts: {<<: *metallb-0-16, admission: *net-admin-denied, metallbs: *no-data-plane}
    findings: []
  - id: migration-is-denied-for-another-cause
    facts: {<<: *metallb-0-16, admission: *denied-anyway}
    findings: ["unknown migration: not checked: whether the new speakers would be admitted"]
  - id: migration-without-a-dry-run
    facts: {<<: *metallb-0-16, admission: you may not create pods}
    findings: ["unknown migration: not checked: you may not create pods"]
  - id: speaker-only-has-been-undone
    facts: {<<: *metallb-0-16, configurationstates: {items: [{metadata: {name: speaker-n1, annotations: {metallb.io/speaker-image: other}}}]}}
    permissions: *denied
    findings: []
  - id: k3s
    facts:
      daemonsets:
        items:
          - metadata: {name: speaker, namespace: ns}
            spec: {template: {spec: {containers: [{image: i, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}}}
            status: {desiredNumberScheduled: 1, numberReady: 1}
          - metadata: {name: svclb-web, namespace: kube-system}
            spec: {template: {spec: {containers: [{image: "rancher/klipper-lb:v0.4.9"}]}}}
          - metadata: {name: x, namespace: tenant}
            spec: {template: {spec: {containers: [{image: openelb}]}}}
    findings: ["bad other-controllers: k3s ServiceLB (kube-system/svclb-web)", "warning other-controllers: OpenELB (tenant/x)"]
  - id: servicelb-is-reported-once-despite-a-class
    facts:
      metallbs: {items: [{metadata: {name: metallb}, spec: {loadBalancerClass: x.y/z, dataPlane: {enabled: true}}}]}
      daemonsets:
        items:
          - *speaker
          - {metadata: {name: svclb-a, namespace: a}, spec: &svclb {template: {spec: {containers: [{image: rancher/klipper-lb}]}}}}
          - {metadata: {name: svclb-b, namespace: kube-system}, spec: *svclb}
          - {metadata: {name: svclb-c, namespace: kube-system}, spec: *svclb}
    findings: ["bad other-controllers: k3s ServiceLB (kube-system/svclb-b) overwrites the status"]
  - id: load-balancer-class-avoids-conflicts
    facts:
      deployments:
        items:
          - metadata: {name: controller, namespace: ns}
            spec:
              replicas: 1
              template:
                spec:
                  containers: [{image: i, command: [/operator], args: [--lb-class=x.y/z], env: [{name: METALLB_POD_NAME}]}]
            status: {readyReplicas: 1}
          - metadata: {name: openelb, namespace: other}
            spec: {template: {spec: {containers: [{image: "openelb/openelb:1"}]}}}
      services:
        items:
          - {metadata: {name: theirs, namespace: a}, spec: {type: LoadBalancer}, status: {loadBalancer: {ingress: [{ip: 203.0.113.9}]}}}
          - {metadata: {name: ours, namespace: a}, spec: {type: LoadBalancer, loadBalancerClass: x.y/z}}
    findings: ["bad services: a/ours has no external IP: the operator has reported no reason"]
  - id: foreign-ip
    facts:
      services:
        items:
          - metadata: {name: s, namespace: a}
            spec: {type: LoadBalancer}
            status: {loadBalancer: {ingress: [{ip: 203.0.113.9}]}}
          - metadata: {name: t, namespace: a}
            spec: {type: LoadBalancer}
            status: {loadBalancer: {ingress: [{hostname: lb.example.org}]}}
    findings:
      - "bad other-controllers: a/s has 203.0.113.9, which is in no valid IPAddressPool"
      - "bad other-controllers: a/t has lb.example.org, which is in no valid IPAddressPool"
      - "note services: a/s, a/t are not announced: the Service has neither a selector nor a ready endpoint"

  # balance
  - id: imbalance-in-an-event
    facts:
      pods: {items: [{metadata: {name: s1}}]}
      events: {items: [{reason: VIPsUnbalanced, lastTimestamp: "2025-12-31T23:59:30Z", involvedObject: {name: s1}}]}
    findings: []

  # nodes
  - id: node-in-pool
    facts:
      pools:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: p, namespace: ns},
             spec: {addresses: [192.0.2.0-192.0.2.9]}}
    findings: ["note node-addresses: address 192.0.2.1 of node n1 is in pool p"]
  - id: node-in-pool-but-avoided
    facts:
      pools:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: p, namespace: ns},
             spec: {addresses: [192.0.2.0-192.0.2.9], avoidAddresses: [192.0.2.1-192.0.2.3]}}
    findings: []
  - id: layer2-pool-outside-the-subnets
    facts: &off-link
      l2advertisements: {items: [{metadata: {name: l2, namespace: ns}, spec: {}}]}
      pods:
        items:
          - metadata: {name: speaker-1}
            spec: {nodeName: n1, containers: [{image: metallb-c, command: [/speaker], env: [{name: METALLB_PASSWORDS_SECRET, value: p}]}]}
            status: {phase: Running, conditions: [{type: Ready, status: "True"}]}
      configurationstates: {items: [{status: {health: {node: n1, state: Up, checks: {result: Passing}, subnets: [192.0.2.0/24]}}}]}
    findings: ["warning node-addresses: 198.51.100.0/28 of layer 2 pool p is in no node's subnet"]
  - id: bgp-pool-outside-the-subnets
    facts: {<<: *off-link, l2advertisements: {items: []}}
    findings: []
  - id: layer2-pool-in-a-subnet
    facts:
      <<: *off-link
      configurationstates:
        items: [{status: {health: {node: n1, state: Up, checks: {result: Passing}, subnets: [192.0.2.0/24, 198.51.100.0/24]}}}]
    findings: []
  - id: pods-in-pool
    facts:
      pools:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: p, namespace: ns},
             spec: {addresses: [10.244.0.5/32]}}
          - {apiVersion: metallb.io/v1beta1, kind: IPAddressPool, metadata: {name: six, namespace: ns},
             spec: {addresses: ["fd00:244::/48"]}}
    findings:
      - "bad node-addresses: pool p overlaps the pod CIDR of node n1 (10.244.0.0/24)"
      - "bad node-addresses: pool six overlaps the pod CIDR of node n1 (fd00:244::/64)"
  - id: pool-in-the-pod-range
    facts:
      kube-proxy: &pod-range
        data: {config.conf: "kind: KubeProxyConfiguration\nclusterCIDR: 10.244.0.0/16, fd00:244::/56\n"}
      pools:
        items:
          - {metadata: {name: a, namespace: ns}, spec: {addresses: [10.244.7.240-10.244.7.250]}}
          - {metadata: {name: b, namespace: ns}, spec: {addresses: [198.51.100.0/28, 10.244.255.255-10.245.0.9]}}
          - {metadata: {name: c, namespace: ns}, spec: {addresses: ["fd00:244:0:7::/120"]}}
          - {metadata: {name: outside, namespace: ns}, spec: {addresses: [10.243.255.0/24]}}
    findings:
      - "warning node-addresses: pool a overlaps the cluster's pod range 10.244.0.0/16"
      - "warning node-addresses: pool b overlaps the cluster's pod range 10.244.0.0/16"
      - "warning node-addresses: pool c overlaps the cluster's pod range fd00:244::/56"
  - id: pool-in-a-share-of-the-pod-range
    facts:
      kube-proxy: *pod-range
      pools: {items: [{metadata: {name: p, namespace: ns}, spec: {addresses: [10.244.0.5/32]}}]}
    findings: ["bad node-addresses: pool p overlaps the pod CIDR of node n1 (10.244.0.0/24)"]
  - id: nothing-in-the-pod-range
    facts: {kube-proxy: *pod-range}
    findings: []
  - id: invalid-pod-range
    facts: {kube-proxy: {data: {config.conf: "kind: KubeProxyConfiguration\nclusterCIDR: ',192.0.2.0/99,x,'\n"}}}
    findings: []
  - id: home-lan-in-the-pod-range
    facts:
      kube-proxy: {data: {config.conf: "kind: KubeProxyConfiguration\nclusterCIDR: 192.168.0.0/16\n"}}
      nodes: &home-lan
        items:
          - metadata: {name: n1}
            spec: {podCIDRs: [192.168.0.0/24]}
            status: {addresses: [{type: InternalIP, address: 192.168.1.11}, {type: ExternalIP, address: 192.168.1.11}]}
          - metadata: {name: n2}
            spec: {podCIDRs: [192.168.1.0/24]}
            status: {addresses: [{type: InternalIP, address: 192.168.1.12}]}
    findings: ["warning node-addresses: the pod range 192.168.0.0/16 contains the node IP of n1, n2"]
  - id: node-ip-in-a-pod-cidr-without-a-known-pod-range
    facts: {nodes: *home-lan}
    findings: ["warning node-addresses: the pod range 192.168.1.0/24 contains the node IP of n1, n2"]
  - id: pod-range-from-a-flag
    facts:
      daemonsets:
        items:
          - *speaker
          - metadata: {name: kube-proxy, namespace: tenant}
            spec: {template: {spec: {containers: [{command: [kube-proxy, --cluster-cidr=0.0.0.0/0]}]}}}
          - metadata: {name: kube-proxy, namespace: kube-system}
            spec: {template: {spec: {containers: [{command: [kube-proxy, --cluster-cidr=198.51.0.0/16]}]}}}
    findings: ["warning node-addresses: pool p overlaps the cluster's pod range 198.51.0.0/16"]

  # configuration and Services
  - id: no-pools
    facts: {pools: {items: []}}
    findings: ["note configuration: there is no IPAddressPool"]

  # BGP
  - id: restarts-drop-connections
    facts:
      bgppeers:
        items:
          - {metadata: {name: tor1, namespace: ns}, spec: {enableGracefulRestart: true}}
          - {metadata: {name: tor2, namespace: ns}, spec: {enableGracefulRestart: false}}
          - {metadata: {name: tor3, namespace: ns}, spec: {}}
    findings: ["note bgp-sessions: BGPPeer tor2: open connections may be dropped"]
  - id: helm-leftover-is-newer
    facts:
      bfdprofiles:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: a, namespace: ns, creationTimestamp: "2025-01-01T00:00:00Z", labels: {metallb.io/revision: r1},
                        annotations: {metallb.io/rendered-as: a, metallb.io/revision-count: "1"}}}
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: b, namespace: ns, creationTimestamp: "2025-01-02T00:00:00Z", labels: {metallb.io/revision: r2},
                        annotations: {metallb.io/rendered-as: b, metallb.io/revision-count: "2"}}}
    findings: ["warning configuration: BFDProfile b is left over"]
  - id: helm-everything-renamed
    facts:
      bfdprofiles:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: a, namespace: ns, creationTimestamp: "2025-01-01T00:00:00Z", labels: {metallb.io/revision: r1},
                        annotations: {metallb.io/rendered-as: a, metallb.io/revision-count: "1"}}}
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: b, namespace: ns, creationTimestamp: "2025-01-02T00:00:00Z", labels: {metallb.io/revision: r2},
                        annotations: {metallb.io/rendered-as: b, metallb.io/revision-count: "1"}}}
    findings: ["warning configuration: BFDProfile a is left over"]
  - id: helm-partly-applied
    facts:
      bfdprofiles:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: a, namespace: ns, creationTimestamp: "2025-01-01T00:00:00Z", labels: {metallb.io/revision: r1},
                        annotations: {metallb.io/rendered-as: a, metallb.io/revision-count: "2"}}}
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: b, namespace: ns, creationTimestamp: "2025-01-01T00:00:00Z", labels: {metallb.io/revision: r2},
                        annotations: {metallb.io/rendered-as: b, metallb.io/revision-count: "2"}}}
    findings: ["warning configuration: the Helm values are only partly applied"]
  - id: helm-adoption-rolled-back
    facts:
      bfdprofiles:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: a, namespace: ns, creationTimestamp: "2025-01-01T00:00:00Z", labels: {metallb.io/revision: r1},
                        annotations: {metallb.io/rendered-as: a, metallb.io/revision-count: "1"}}}
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: b, namespace: ns, creationTimestamp: "2025-01-02T00:00:00Z", labels: {metallb.io/revision: r2},
                        annotations: {metallb.io/rendered-as: b, metallb.io/revision-count: "1", helm.sh/resource-policy: keep}}}
    findings: []
  - id: helm-copy
    facts:
      bfdprofiles:
        items:
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: a, namespace: ns, creationTimestamp: "2025-01-01T00:00:00Z", labels: {metallb.io/revision: r2},
                        annotations: {metallb.io/rendered-as: a, metallb.io/revision-count: "1"}}}
          - {apiVersion: metallb.io/v1beta1, kind: BFDProfile,
             metadata: {name: b, namespace: ns, creationTimestamp: "2025-01-02T00:00:00Z", labels: {metallb.io/revision: r1},
                        annotations: {metallb.io/rendered-as: a, metallb.io/revision-count: "1"}}}
    findings: []
  - id: invalid
    facts: {configurationstates: {items: [{metadata: {name: controller}, status: {result: Invalid, errorSummary: pool p is bad}}]}}
    findings: ["bad configuration: controller reports: pool p is bad"]
  - id: pending-by-condition
    facts:
      services:
        items:
          - metadata: {name: s, namespace: a}
            spec: {type: LoadBalancer}
            status: {conditions: [{type: metallb.io/Allocated, status: "False", message: "pool p: 16 of 16 in use"}]}
    findings: ["bad services: a/s has no external IP: pool p: 16 of 16 in use"]
  - id: pending-with-only-an-event
    facts:
      services: {items: [{metadata: {name: s, namespace: a, uid: u1}, spec: {type: LoadBalancer}}]}
      service-events:
        items:
          - {reason: AllocationFailed, involvedObject: {namespace: a, name: s, uid: u1}, message: no pool}
          - {reason: ChangeReverted, lastTimestamp: "2025-12-31T23:59:30Z", involvedObject: {namespace: a, name: s, uid: u1}}
    findings: ["bad services: a/s has no external IP: the operator has reported no reason"]
  - id: seven-pending
    facts:
      services:
        items:
          - &s {metadata: {name: s, namespace: a}, spec: {type: LoadBalancer}}
          - {<<: *s, metadata: {name: s2, namespace: a}}
          - {<<: *s, metadata: {name: s3, namespace: a}}
          - {<<: *s, metadata: {name: s4, namespace: a}}
          - {<<: *s, metadata: {name: s5, namespace: a}}
          - {<<: *s, metadata: {name: s6, namespace: a}}
          - {<<: *s, metadata: {name: s7, namespace: a}}
          - {metadata: {name: c, namespace: a}, spec: {type: ClusterIP}}
    findings: ["bad services: a/s, a/s2, a/s3 and 4 more have no external IP: the operator has reported no reason"]

  # CRDs: `wanted` lists the CRDs that this version expects
  - id: crd-missing
    wanted: [{metadata: {name: a.metallb.io}, spec: {versions: [{name: v1}]}}]
    facts: {crds: {items: []}}
    findings: ["bad crds: a.metallb.io is not installed"]
  - id: crd-not-established
    wanted: [{metadata: {name: a.metallb.io}, spec: {versions: [{name: v1}]}}]
    facts: {crds: {items: [{metadata: {name: a.metallb.io}}]}}
    findings: ["bad crds: a.metallb.io is not Established yet"]
  - id: crd-version-not-served
    wanted: [{metadata: {name: a.metallb.io}, spec: {versions: [{name: v1}, {name: v2}]}}]
    facts:
      crds:
        items:
          - metadata: {name: a.metallb.io}
            spec: {versions: [{name: v1, served: true}, {name: v2, served: false}]}
            status: {conditions: [{type: Established, status: "True"}]}
    findings: ["bad crds: a.metallb.io does not serve v2"]
  - id: crd-of-metallb
    wanted:
      - metadata: {name: a.metallb.io}
        spec:
          versions:
            - name: v1
              schema: {openAPIV3Schema: {properties: {spec: {properties: {list: {items: {properties: {x: {}, z: {}}}}}}}}}
    facts:
      crds:
        items:
          - metadata: {name: a.metallb.io}
            spec:
              versions:
                - name: v1
                  served: true
                  schema: {openAPIV3Schema: {properties: {spec: {properties: {list: {items: {properties: {x: {}}}}}}}}}
            status: {conditions: [{type: Established, status: "True"}]}
    findings: ["bad crds: a.metallb.io lacks field spec.list.z of v1"]
