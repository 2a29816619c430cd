# Alert tests for `promtool test rules`. test_manifests.py supplies the rules.
evaluation_interval: 30s
tests:
  - name: one VIP of a Service moves, and then has no owner
    interval: 30s
    input_series:
      - {series: 'metallb_speaker_announceable_vip{service="a/web",ip="192.0.2.1"}', values: '1x20'}
      - {series: 'metallb_speaker_announceable_vip{service="a/web",ip="2001:db8::1"}', values: '1x20'}
      - {series: 'metallb_speaker_announced{service="a/web",ip="192.0.2.1",node="n1",protocol="layer2"}', values: '1x20'}
      - {series: 'metallb_speaker_announced{service="a/web",ip="2001:db8::1",node="n1",protocol="layer2"}', values: '1x4 stale'}
      - {series: 'metallb_speaker_announced{service="a/web",ip="2001:db8::1",node="n2",protocol="layer2"}', values: '_x5 1x4 stale'}
    alert_rule_test:
      - {alertname: MetalLBServiceNotAnnounced, eval_time: 4m}
      - alertname: MetalLBServiceNotAnnounced
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical, service: a/web, ip: "2001:db8::1"}
            exp_annotations:
              message: no node has announced VIP 2001:db8::1 of Service a/web for more than 1 minute. kubectl describe service shows the cause
  - name: the nodes lose their sessions one after the other, and another cluster has the same VIP
    interval: 1m
    input_series:
      - {series: 'metallb_speaker_announceable_vip{cluster="a",ip="192.0.2.1"}', values: '1x10'}
      - {series: 'metallb_speaker_announced{cluster="a",ip="192.0.2.1",node="n1"}', values: '1x10'}
      - {series: 'metallb_speaker_announced{cluster="a",ip="192.0.2.1",node="n2"}', values: '1x10'}
      - {series: 'metallb_speaker_announced{cluster="b",ip="192.0.2.1",node="n1"}', values: '1x10'}
      - {series: 'metallb_speaker_announcement_blocked{cluster="a",ip="192.0.2.1",node="n1"}', values: '1x10'}
      - {series: 'metallb_speaker_announcement_blocked{cluster="a",ip="192.0.2.1",node="n2"}', values: '_x5 1x5'}
    promql_expr_test:
      - {expr: 'ALERTS{ip!=""}', eval_time: 4m}
      - expr: count by (alertname) (ALERTS{ip!="",alertstate="firing"})
        eval_time: 7m
        exp_samples: [{labels: '{alertname="MetalLBServiceNotAnnounced"}', value: 1}]
  - name: short waits of different Services do not add up to an alert
    interval: 30s
    input_series:
      - {series: 'metallb_speaker_announceable_vip{ip="192.0.2.1"}', values: '1 1 stale'}
      - {series: 'metallb_speaker_announceable_vip{ip="192.0.2.2"}', values: '_ _ 1 1 stale'}
      - {series: 'metallb_allocator_service_pending{service="a/first"}', values: '1 1 stale'}
      - {series: 'metallb_allocator_service_pending{service="a/web"}', values: '_ _ 1x10'}
    alert_rule_test:
      - {alertname: MetalLBServiceNotAnnounced, eval_time: 90s}
      - {alertname: MetalLBServicePending, eval_time: 90s}
      - alertname: MetalLBServicePending
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, service: a/web}
            exp_annotations: {message: Service a/web has had no IP for more than 1 minute. kubectl describe service shows the cause}
  - name: two clusters have a pool of the same name, and one is full
    interval: 1m
    input_series:
      - {series: 'metallb_allocator_addresses_total{cluster="a",namespace="lb",pool="p"}', values: '10x5'}
      - {series: 'metallb_allocator_addresses_in_use_total{cluster="a",namespace="lb",pool="p"}', values: '10x5'}
      - {series: 'metallb_allocator_ipv4_addresses_total{cluster="a",namespace="lb",pool="p"}', values: '10x5'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{cluster="a",namespace="lb",pool="p"}', values: '10x5'}
      - {series: 'metallb_allocator_addresses_total{cluster="b",namespace="lb",pool="p"}', values: '10x5'}
      - {series: 'metallb_allocator_addresses_in_use_total{cluster="b",namespace="lb",pool="p"}', values: '3x5'}
      - {series: 'metallb_allocator_ipv4_addresses_total{cluster="b",namespace="lb",pool="p"}', values: '10x5'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{cluster="b",namespace="lb",pool="p"}', values: '3x5'}
    promql_expr_test:
      - expr: count by (cluster, namespace, pool) (ALERTS{pool!=""})
        eval_time: 3m
        exp_samples: [{labels: '{cluster="a",namespace="lb",pool="p"}', value: 5}]
  - name: a session goes down and comes back
    interval: 30s
    input_series:
      - {series: 'metallb_bgp_session_up{pod="speaker-a",peer="192.0.2.9:179"}', values: '1x3 0x5 1x10'}
      - {series: 'metallb_bgp_session_up{pod="speaker-b",peer="192.0.2.9:179"}', values: '1x3 0 1x9'}
    alert_rule_test:
      - {alertname: MetalLBBGPSessionDown, eval_time: 1m}
      - alertname: MetalLBBGPSessionDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical, pod: speaker-a, peer: "192.0.2.9:179"}
            exp_annotations: {message: "the BGP session between speaker-a and 192.0.2.9:179 has been down for more than 1 minute"}
      - {alertname: MetalLBBGPSessionDown, eval_time: 8m30s}
  - name: a pool of both families runs out of IPv4
    interval: 30s
    input_series:
      - {series: 'metallb_allocator_addresses_in_use_total{pool="p"}', values: '62x10'}
      - {series: 'metallb_allocator_addresses_total{pool="p"}', values: '65600x10'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{pool="p"}', values: '60x10'}
      - {series: 'metallb_allocator_ipv4_addresses_total{pool="p"}', values: '64x10'}
      - {series: 'metallb_allocator_ipv6_addresses_in_use_total{pool="p"}', values: '2x10'}
      - {series: 'metallb_allocator_ipv6_addresses_total{pool="p"}', values: '65536x10'}
      # without any IPv4 address
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{pool="six"}', values: '0x10'}
      - {series: 'metallb_allocator_ipv4_addresses_total{pool="six"}', values: '0x10'}
    alert_rule_test:
      - {alertname: MetalLBAddressPoolUsage75Percent, eval_time: 3m}
      - alertname: MetalLBAddressFamilyNearlyExhausted
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, pool: p, family: IPv4}
            exp_annotations: {message: more than 90% of the IPv4 addresses of pool p are in use}
  - name: a pool fills up, and no replica leads
    interval: 1m
    input_series:
      - {series: 'metallb_allocator_addresses_total{pool="p"}', values: '10x20'}
      - {series: 'metallb_allocator_addresses_in_use_total{pool="p"}', values: '9x20'}
      - {series: 'metallb_operator_leader{pod="a"}', values: '0x20'}
      - {series: 'metallb_operator_leader{pod="b"}', values: '0x20'}
      - {series: 'metallb_bgp_session_up{peer="192.0.2.1:179",pod="s"}', values: '1x20'}
      - {series: 'metallb_speaker_announceable_services{pod="s"}', values: '0x20'}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname)
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MetalLBAddressPoolUsage75Percent"}', value: 1}
          - {labels: '{alertname="MetalLBAddressPoolUsage85Percent"}', value: 1}
          - {labels: '{alertname="MetalLBNoLeader"}', value: 1}
  - name: one alert per failed node, and none for a restart
    interval: 30s
    input_series:
      - {series: 'metallb_speaker_node_state{pod="a",target_node="n1",state="Down"}', values: '1x10'}
      - {series: 'metallb_speaker_node_state{pod="b",target_node="n1",state="Down"}', values: '1x10'}
      - {series: 'metallb_speaker_node_fault{pod="a",target_node="n2",type="DataPathFailed"}', values: '1x10'}
      - {series: 'metallb_speaker_node_state{pod="a",target_node="n3",state="Restarting"}', values: '_x5 1x4'}
      - {series: 'metallb_speaker_node_state{pod="a",target_node="n4",state="Up"}', values: '1x10'}
    alert_rule_test:
      - alertname: MetalLBNodeUnhealthy
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: warning, target_node: n1}
            exp_annotations: {message: node n1 has been unhealthy for more than 3 minutes. kubectl metallb status shows the cause}
          - exp_labels: {severity: warning, target_node: n2}
            exp_annotations: {message: node n2 has been unhealthy for more than 3 minutes. kubectl metallb status shows the cause}
  - name: the speakers stop one after the other, and then the operator
    interval: 1m
    input_series:
      - {series: 'metallb_speaker_announceable_services{pod="a"}', values: '0x2 stale'}
      - {series: 'metallb_speaker_announceable_services{pod="b"}', values: '0x9 stale'}
      - {series: 'metallb_operator_leader{pod="c"}', values: '1x19 stale'}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 9m}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="MetalLBSpeakersDown"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3h
        exp_samples:
          - {labels: '{alertname="MetalLBSpeakersDown"}', value: 1}
          - {labels: '{alertname="MetalLBNoLeader"}', value: 1}
  - name: the control plane VIP moves, and then all members stop
    interval: 1m
    input_series:
      - {series: 'up{job="metallb-vip",pod="a"}', values: '1x4 0x180'}
      - {series: 'up{job="metallb-vip",pod="b"}', values: '1x9 0x180'}
      - {series: 'metallb_static_vip_owner{pod="a",ip="192.0.2.100",node="a"}', values: '1x4 stale'}
      - {series: 'metallb_static_vip_owner{pod="b",ip="192.0.2.100",node="b"}', values: '_x5 1x4 stale'}
    alert_rule_test:
      - {alertname: MetalLBControlPlaneVIPDown, eval_time: 9m}
      - alertname: MetalLBControlPlaneVIPDown
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: critical, ip: 192.0.2.100}
            exp_annotations: {message: no member has reported an owner of the control plane VIP 192.0.2.100 for more than 1 minute}
      - alertname: MetalLBControlPlaneVIPDown
        eval_time: 3h
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations: {message: no member has reported an owner of the control plane VIP for more than 1 minute}
  - name: one of two control plane VIPs never gets an owner
    interval: 1m
    input_series:
      - {series: 'metallb_static_vip_takeovers_total{ip="192.0.2.100"}', values: '0x5'}
      - {series: 'metallb_static_vip_takeovers_total{ip="2001:db8::100"}', values: '0x5'}
      - {series: 'metallb_static_vip_owner{ip="192.0.2.100",node="a"}', values: '1x5'}
    alert_rule_test:
      - alertname: MetalLBControlPlaneVIPDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, ip: "2001:db8::100"}
            exp_annotations: {message: "no member has reported an owner of the control plane VIP 2001:db8::100 for more than 1 minute"}
  - name: only a lasting problem of a control plane member raises an alert
    interval: 1m
    input_series:
      - {series: 'metallb_static_problems{instance="a",type="KeyMismatch"}', values: '1x10'}
      - {series: 'metallb_static_problems{instance="a",type="LinkDown"}', values: '1x3 stale'}
    alert_rule_test:
      - alertname: MetalLBControlPlaneVIPProblem
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, type: KeyMismatch}
            exp_annotations: {message: a has reported KeyMismatch for more than 5 minutes}
  - name: full pools raise alerts unless they have one address per family
    interval: 1m
    input_series:
      - {series: 'metallb_allocator_addresses_total{pool="single"}', values: '1x10'}
      - {series: 'metallb_allocator_addresses_in_use_total{pool="single"}', values: '1x10'}
      - {series: 'metallb_allocator_ipv4_addresses_total{pool="single"}', values: '1x10'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{pool="single"}', values: '1x10'}
      - {series: 'metallb_allocator_ipv6_addresses_total{pool="single"}', values: '0x10'}
      - {series: 'metallb_allocator_ipv6_addresses_in_use_total{pool="single"}', values: '0x10'}
      - {series: 'metallb_allocator_addresses_total{pool="dual"}', values: '2x10'}
      - {series: 'metallb_allocator_addresses_in_use_total{pool="dual"}', values: '2x10'}
      - {series: 'metallb_allocator_ipv4_addresses_total{pool="dual"}', values: '1x10'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{pool="dual"}', values: '1x10'}
      - {series: 'metallb_allocator_ipv6_addresses_total{pool="dual"}', values: '1x10'}
      - {series: 'metallb_allocator_ipv6_addresses_in_use_total{pool="dual"}', values: '1x10'}
      - {series: 'metallb_allocator_addresses_total{pool="two"}', values: '2x10'}
      - {series: 'metallb_allocator_addresses_in_use_total{pool="two"}', values: '2x10'}
      - {series: 'metallb_allocator_ipv4_addresses_total{pool="two"}', values: '2x10'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{pool="two"}', values: '2x10'}
      - {series: 'metallb_allocator_ipv6_addresses_total{pool="two"}', values: '0x10'}
      - {series: 'metallb_allocator_ipv6_addresses_in_use_total{pool="two"}', values: '0x10'}
    promql_expr_test:
      - expr: count by (pool) (ALERTS{pool!=""})
        eval_time: 5m
        exp_samples:
          - {labels: '{pool="two"}', value: 5}
  - name: faults last while the pods that report them are replaced, which takes from 5m to 7m30s, and end at 13m
    interval: 30s
    input_series:
      - {series: 'metallb_speaker_announceable_vip{service="a/web",ip="192.0.2.1",pod="old",instance="a:9120",nodename="a"}', values: '1x9 stale'}
      - {series: 'metallb_speaker_announceable_vip{service="a/web",ip="192.0.2.1",pod="new",instance="b:9120",nodename="b"}', values: '_x15 1x10 stale'}
      - {series: 'metallb_allocator_service_pending{service="a/db",pod="old",instance="a:9120",nodename="a"}', values: '1x9 stale'}
      - {series: 'metallb_allocator_service_pending{service="a/db",pod="new",instance="b:9120",nodename="b"}', values: '_x15 1x10 stale'}
      - {series: 'metallb_speaker_vip_fault{ip="192.0.2.2",reason="AddressConflict",pod="old",instance="a:9120",nodename="a"}', values: '1x9 stale'}
      - {series: 'metallb_speaker_vip_fault{ip="192.0.2.2",reason="AddressConflict",pod="new",instance="b:9120",nodename="b"}', values: '_x15 1x10 stale'}
      - {series: 'metallb_speaker_node_state{target_node="c",state="Down",pod="old",instance="a:9120",nodename="a"}', values: '1x9 stale'}
      - {series: 'metallb_speaker_node_state{target_node="c",state="Down",pod="new",instance="b:9120",nodename="b"}', values: '_x15 1x10 stale'}
      - {series: 'metallb_allocator_addresses_total{pool="p",pod="old",instance="a:9120",nodename="a"}', values: '4x9 stale'}
      - {series: 'metallb_allocator_addresses_total{pool="p",pod="new",instance="b:9120",nodename="b"}', values: '_x15 4x10 stale'}
      - {series: 'metallb_allocator_addresses_in_use_total{pool="p",pod="old",instance="a:9120",nodename="a"}', values: '4x9 stale'}
      - {series: 'metallb_allocator_addresses_in_use_total{pool="p",pod="new",instance="b:9120",nodename="b"}', values: '_x15 4x10 stale'}
      - {series: 'metallb_allocator_ipv4_addresses_total{pool="p",pod="old",instance="a:9120",nodename="a"}', values: '4x9 stale'}
      - {series: 'metallb_allocator_ipv4_addresses_total{pool="p",pod="new",instance="b:9120",nodename="b"}', values: '_x15 4x10 stale'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{pool="p",pod="old",instance="a:9120",nodename="a"}', values: '4x9 stale'}
      - {series: 'metallb_allocator_ipv4_addresses_in_use_total{pool="p",pod="new",instance="b:9120",nodename="b"}', values: '_x15 4x10 stale'}
      - {series: 'metallb_operator_leader', values: '1x40'}
      - {series: 'metallb_speaker_announceable_services', values: '1x40'}
    promql_expr_test:
      # The same alerts fire in each of the 19 evaluations from 4m to 13m.
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[9m15s]) == 19)
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="MetalLBServiceNotAnnounced"}', value: 1}
          - {labels: '{alertname="MetalLBServicePending"}', value: 1}
          - {labels: '{alertname="MetalLBAddressConflict"}', value: 1}
          - {labels: '{alertname="MetalLBNodeUnhealthy"}', value: 1}
          - {labels: '{alertname="MetalLBAddressPoolExhausted"}', value: 1}
          - {labels: '{alertname="MetalLBAddressPoolUsage75Percent"}', value: 1}
          - {labels: '{alertname="MetalLBAddressPoolUsage85Percent"}', value: 1}
          - {labels: '{alertname="MetalLBAddressPoolUsage95Percent"}', value: 1}
          - {labels: '{alertname="MetalLBAddressFamilyNearlyExhausted"}', value: 1}
      - {expr: ALERTS, eval_time: 16m30s}
  - name: the faults of a speaker last while it is replaced
    interval: 30s
    input_series:
      - {series: 'metallb_bgp_session_up{pod="old",peer="192.0.2.9:179"}', values: '0x9 stale'}
      - {series: 'metallb_bgp_session_up{pod="new",peer="192.0.2.9:179"}', values: '_x13 0x20'}
      - {series: 'metallb_k8s_client_config_stale_bool{pod="old"}', values: '1x9 stale'}
      - {series: 'metallb_k8s_client_config_stale_bool{pod="new"}', values: '_x13 1x20'}
      - {series: 'metallb_k8s_client_config_loaded_bool{pod="old"}', values: '0x9 stale'}
      - {series: 'metallb_k8s_client_config_loaded_bool{pod="new"}', values: '_x13 0x20'}
    promql_expr_test:
      - expr: count_over_time(group by (alertname) (ALERTS{pod!="",alertstate="firing"})[9m15s:30s])
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="MetalLBBGPSessionDown"}', value: 19}
          - {labels: '{alertname="MetalLBStaleConfig"}', value: 19}
          - {labels: '{alertname="MetalLBConfigNotLoaded"}', value: 19}
  - name: an invalid object is named
    interval: 1m
    input_series:
      - {series: 'metallb_k8s_client_config_stale_bool{job="metallb",pod="a"}', values: '1x5'}
      - {series: 'metallb_k8s_client_config_invalid_object{job="metallb",pod="a",kind="BGPPeer",name="tor"}', values: '1x5'}
    alert_rule_test:
      - alertname: MetalLBStaleConfig
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: metallb, pod: a, kind: BGPPeer, name: tor}
            exp_annotations: {message: "metallb on a has had a stale configuration for more than 1 minute: BGPPeer tor is invalid"}
  - name: a speaker cannot be scraped, also after its replacement; another is replaced normally
    interval: 30s
    input_series:
      - {series: 'up{job="metallb",container="speaker",endpoint="metricshttps",instance="a:9120",pod="a1"}', values: '0x9 stale'}
      - {series: 'up{job="metallb",container="speaker",endpoint="metricshttps",instance="a:9120",pod="a2"}', values: '_x12 0x10'}
      - {series: 'up{job="metallb",container="speaker",endpoint="metricshttps",instance="b:9120",pod="b1"}', values: '1x4 0x20'}
      - {series: 'up{job="metallb",container="speaker",endpoint="metricshttps",instance="b:9120",pod="b2"}', values: '_x6 0x3 1x20'}
      - {series: 'up{job="metallb",container="controller",endpoint="metricshttps",instance="c:9120"}', values: '0x20'}
      - {series: 'up{job="speaker",container="speaker",endpoint="http",instance="another-application"}', values: '0x20'}
    alert_rule_test:
      - &not_scraped
        alertname: MetalLBSpeakerScrapeFailed
        eval_time: 5m30s
        exp_alerts:
          - exp_labels: {severity: warning, job: metallb, instance: "a:9120"}
            exp_annotations: {message: "scrapes of the speaker at a:9120 have failed for more than 3 minutes; other alerts may be missing"}
      - {<<: *not_scraped, eval_time: 8m30s}
  - name: a speaker suspects another, declares it dead, and is replaced
    interval: 1m
    input_series:
      - {series: 'metallb_memberlist_members{instance="a:9120",pod="old",state="suspect"}', values: '1x2 0x3 stale'}
      - {series: 'metallb_memberlist_members{instance="a:9120",pod="old",state="dead"}', values: '0x2 1x3 stale'}
      - {series: 'metallb_memberlist_members{instance="a:9120",pod="new",state="dead"}', values: '_x8 1x5'}
    alert_rule_test:
      - alertname: MetalLBSpeakerUnreachable
        eval_time: 9m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "a:9120"}
            exp_annotations: {message: "the speaker at a:9120 has not reached 1 other speakers by gossip for more than 5 minutes"}
