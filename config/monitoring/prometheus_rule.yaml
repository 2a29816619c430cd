# Alerts that also exist in MetalLB have the same names.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: metallb-rules
  namespace: metallb-system
  labels:
    app: metallb
spec:
  groups:
    - name: metallb.rules
      rules:
        - alert: MetalLBStaleConfig
          expr: metallb_k8s_client_config_stale_bool == 1
          for: 1m
          labels:
            severity: warning
          annotations:
            message: '{{ $labels.job }} on {{ $labels.pod }} has had a stale configuration for more than 1 minute'
        - alert: MetalLBConfigNotLoaded
          expr: metallb_k8s_client_config_loaded_bool == 0
          for: 1m
          labels:
            severity: warning
          annotations:
            message: '{{ $labels.job }} on {{ $labels.pod }} has not loaded a configuration for more than 1 minute'
        - alert: MetalLBNodeUnhealthy
          expr: count by (target_node) (metallb_speaker_node_state{state=~"Down|Restarting|Stopped"} or metallb_speaker_node_fault)
          for: 3m
          labels:
            severity: warning
          annotations:
            message: 'node {{ $labels.target_node }} has been unhealthy for more than 3 minutes. kubectl metallb status shows the cause'
        - alert: MetalLBAddressPoolExhausted
          expr: metallb_allocator_addresses_in_use_total >= on(pool) metallb_allocator_addresses_total
          for: 1m
          labels:
            severity: critical
          annotations:
            message: 'pool {{ $labels.pool }} has been exhausted for more than 1 minute'
        - alert: MetalLBAddressPoolUsage75Percent
          expr: metallb_allocator_addresses_in_use_total / on(pool) metallb_allocator_addresses_total * 100 > 75
          labels:
            severity: warning
          annotations:
            message: 'more than 75% of the addresses of pool {{ $labels.pool }} are in use'
        - alert: MetalLBAddressPoolUsage85Percent
          expr: metallb_allocator_addresses_in_use_total / on(pool) metallb_allocator_addresses_total * 100 > 85
          labels:
            severity: warning
          annotations:
            message: 'more than 85% of the addresses of pool {{ $labels.pool }} are in use'
        - alert: MetalLBAddressPoolUsage95Percent
          expr: metallb_allocator_addresses_in_use_total / on(pool) metallb_allocator_addresses_total * 100 > 95
          labels:
            severity: warning
          annotations:
            message: 'more than 95% of the addresses of pool {{ $labels.pool }} are in use'
        # A dual-stack pool can run out of IPv4 addresses while its total usage is near zero.
        - alert: MetalLBAddressFamilyNearlyExhausted
          expr: |
            label_replace(metallb_allocator_ipv4_addresses_in_use_total / on(pool) metallb_allocator_ipv4_addresses_total, "family", "IPv4", "", "") > 0.9
            or
            label_replace(metallb_allocator_ipv6_addresses_in_use_total / on(pool) metallb_allocator_ipv6_addresses_total, "family", "IPv6", "", "") > 0.9
          for: 1m
          labels:
            severity: warning
          annotations:
            message: 'more than 90% of the {{ $labels.family }} addresses of pool {{ $labels.pool }} are in use'
        - alert: MetalLBBGPSessionDown
          expr: metallb_bgp_session_up == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            message: 'the BGP session between {{ $labels.pod }} and {{ $labels.peer }} has been down for more than 1 minute'
        - alert: MetalLBServiceNotAnnounced
          expr: max(metallb_speaker_announceable_services) - (count(count by (service) (metallb_speaker_announced)) or vector(0)) > 0
          for: 1m
          labels:
            severity: critical
          annotations:
            message: '{{ $value }} Services with an IP and ready endpoints have not been announced for more than 1 minute. kubectl metallb status lists them'
        - alert: MetalLBNoLeader
          expr: sum(metallb_operator_leader) == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            message: 'the operator has had no leader for more than 1 minute; IPs are not being allocated'
        - alert: MetalLBSpeakerUnreachable
          expr: metallb_memberlist_members{state=~"suspect|dead"} > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            message: '{{ $labels.pod }} has not reached {{ $value }} other speakers by gossip for more than 5 minutes'
        - alert: MetalLBAddressConflict
          expr: increase(metallb_layer2_conflicts_total[10m]) > 0
          labels:
            severity: critical
          annotations:
            message: '{{ $labels.pod }} detected another host using VIP {{ $labels.ip }}'
