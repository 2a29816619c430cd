# Alerts that also exist in MetalLB have the same names. hack/release --source makes each runbook_url absolute.
#
# An alert about a Service, VIP, pool or node is grouped by that subject, because the pod that reports it can change. The
# label `cluster` matters only if one Prometheus has the metrics of several clusters. keep_firing_for (Prometheus 2.42)
# bridges the gap in the series while a pod restarts, and lasts until MetalLBSpeakersDown or MetalLBNoLeader fires.
# As in MetalLB, the alerts about the configuration and BGP sessions have the label `pod`. After a restart, the alerts of
# the old and the new pod overlap.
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
          expr: metallb_k8s_client_config_invalid_object == 1 or ignoring (kind, name) metallb_k8s_client_config_stale_bool == 1
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: Part of the load balancer configuration was rejected.
            message: '{{ $labels.job }} on {{ $labels.pod }} has had a stale configuration for more than 1 minute{{ if $labels.kind }}: {{ $labels.kind }} {{ $labels.name }} is invalid{{ end }}'
            runbook_url: docs/how-to/alerts.md#metallbstaleconfig
        - alert: MetalLBConfigNotLoaded
          expr: metallb_k8s_client_config_loaded_bool == 0
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: A component has no configuration.
            message: '{{ $labels.job }} on {{ $labels.pod }} has not loaded a configuration for more than 1 minute'
            runbook_url: docs/how-to/alerts.md#metallbconfignotloaded
        - alert: MetalLBNodeUnhealthy
          expr: group by (cluster, namespace, job, target_node) (metallb_speaker_node_state{state=~"Down|Restarting|Stopped"} or metallb_speaker_node_fault)
          for: 3m
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: A node cannot serve VIPs.
            message: 'node {{ $labels.target_node }} has been unhealthy for more than 3 minutes. kubectl metallb status shows the cause'
            runbook_url: docs/how-to/alerts.md#metallbnodeunhealthy
        # A pool with one address per family pins the IP of one Service. It is meant to be full, so the pool alerts skip it.
        - alert: MetalLBAddressPoolExhausted
          expr: |
            max by (cluster, namespace, job, pool) (
              metallb_allocator_addresses_in_use_total >= (metallb_allocator_addresses_total > 1 unless metallb_allocator_ipv4_addresses_total * metallb_allocator_ipv6_addresses_total == 1)
            )
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: critical
          annotations:
            summary: An address pool is exhausted.
            message: 'pool {{ $labels.pool }} has been exhausted for more than 1 minute'
            runbook_url: docs/how-to/alerts.md#metallbaddresspoolexhausted
        - alert: MetalLBAddressPoolUsage75Percent
          expr: |
            max by (cluster, namespace, job, pool) (
              metallb_allocator_addresses_in_use_total / (metallb_allocator_addresses_total > 1 unless metallb_allocator_ipv4_addresses_total * metallb_allocator_ipv6_addresses_total == 1)
            ) * 100 > 75
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: An address pool is more than 75% full.
            message: 'more than 75% of the addresses of pool {{ $labels.pool }} are in use'
            runbook_url: docs/how-to/alerts.md#metallbaddresspoolusage
        - alert: MetalLBAddressPoolUsage85Percent
          expr: |
            max by (cluster, namespace, job, pool) (
              metallb_allocator_addresses_in_use_total / (metallb_allocator_addresses_total > 1 unless metallb_allocator_ipv4_addresses_total * metallb_allocator_ipv6_addresses_total == 1)
            ) * 100 > 85
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: An address pool is more than 85% full.
            message: 'more than 85% of the addresses of pool {{ $labels.pool }} are in use'
            runbook_url: docs/how-to/alerts.md#metallbaddresspoolusage
        - alert: MetalLBAddressPoolUsage95Percent
          expr: |
            max by (cluster, namespace, job, pool) (
              metallb_allocator_addresses_in_use_total / (metallb_allocator_addresses_total > 1 unless metallb_allocator_ipv4_addresses_total * metallb_allocator_ipv6_addresses_total == 1)
            ) * 100 > 95
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: An address pool is more than 95% full.
            message: 'more than 95% of the addresses of pool {{ $labels.pool }} are in use'
            runbook_url: docs/how-to/alerts.md#metallbaddresspoolusage
        # A dual-stack pool can run out of IPv4 addresses while its total usage is near zero.
        - alert: MetalLBAddressFamilyNearlyExhausted
          expr: |
            max by (cluster, namespace, job, pool, family) (
              label_replace(metallb_allocator_ipv4_addresses_in_use_total / (metallb_allocator_ipv4_addresses_total > 1), "family", "IPv4", "", "")
              or
              label_replace(metallb_allocator_ipv6_addresses_in_use_total / (metallb_allocator_ipv6_addresses_total > 1), "family", "IPv6", "", "")
            ) > 0.9
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: An address pool is running out of IPv4 or IPv6 addresses.
            message: 'more than 90% of the {{ $labels.family }} addresses of pool {{ $labels.pool }} are in use'
            runbook_url: docs/how-to/alerts.md#metallbaddressfamilynearlyexhausted
        - alert: MetalLBBGPSessionDown
          expr: metallb_bgp_session_up == 0
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: critical
          annotations:
            summary: A BGP session is down.
            message: 'the BGP session between {{ $labels.pod }} and {{ $labels.peer }} has been down for more than 1 minute'
            runbook_url: docs/how-to/alerts.md#metallbbgpsessiondown
        - alert: MetalLBBGPSessionFlapping
          expr: group by (cluster, namespace, job, instance, peer, vrf) (metallb_bgp_session_flapping == 1)
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: A BGP session keeps being lost.
            message: 'the speaker at {{ $labels.instance }} has lost its BGP session with {{ $labels.peer }} at least 4 times in 15 minutes'
            runbook_url: docs/how-to/alerts.md#metallbbgpsessionflapping
        - alert: MetalLBServicePending
          expr: group by (cluster, namespace, job, service) (metallb_allocator_service_pending == 1)
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: A Service has no load balancer IP.
            message: 'Service {{ $labels.service }} has had no IP for more than 1 minute. kubectl describe service shows the cause'
            runbook_url: docs/how-to/alerts.md#metallbservicepending
        - alert: MetalLBServiceNotAnnounced
          expr: |
            group by (cluster, namespace, job, service, ip) (metallb_speaker_announceable_vip)
            unless on(cluster, ip) (metallb_speaker_announced unless metallb_speaker_announcement_blocked)
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: critical
          annotations:
            summary: A Service is not announced by any node.
            message: 'no node has announced VIP {{ $labels.ip }} of Service {{ $labels.service }} for more than 1 minute. kubectl describe service shows the cause'
            runbook_url: docs/how-to/alerts.md#metallbservicenotannounced
        - alert: MetalLBNoLeader
          expr: absent(metallb_operator_leader == 1)
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: The operator is down or has no leader.
            message: 'the operator has had no leader for more than 1 minute; IPs are not being allocated'
            runbook_url: docs/how-to/alerts.md#metallbnoleader
        - alert: MetalLBSpeakersDown
          expr: absent(metallb_speaker_announceable_services)
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: All speakers are down.
            message: 'no speaker has been scraped for more than 2 minutes; VIPs may not be announced'
            runbook_url: docs/how-to/alerts.md#metallbspeakersdown
        # Each VIP has one reporter, so a speaker that is not scraped can hide an outage. The job's name depends on the
        # installation, but every PodMonitor and ServiceMonitor adds the names of the container and the port. Speakers use
        # the host network, so `instance` identifies the node.
        - alert: MetalLBSpeakerScrapeFailed
          expr: max by (cluster, namespace, job, instance) (up{container="speaker", endpoint="metricshttps"}) == 0
          for: 3m
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: Prometheus cannot scrape a speaker.
            message: 'scrapes of the speaker at {{ $labels.instance }} have failed for more than 3 minutes; other alerts may be missing'
            runbook_url: docs/how-to/alerts.md#metallbspeakerscrapefailed
        # The first term covers the VIPs of the running members, and those that had an owner recently, because service
        # discovery can drop the members. The second term covers members that have been down for longer.
        - alert: MetalLBControlPlaneVIPDown
          expr: |
            (group by (ip) (metallb_static_vip_takeovers_total or last_over_time(metallb_static_vip_owner[1h])) unless on(ip) metallb_static_vip_owner)
            or on()
            max(up{job="metallb-vip"}) == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: The control plane VIP has no owner.
            message: 'no member has reported an owner of the control plane VIP {{ with $labels.ip }}{{ . }} {{ end }}for more than 1 minute'
            runbook_url: docs/how-to/alerts.md#metallbcontrolplanevipdown
        - alert: MetalLBControlPlaneVIPProblem
          expr: metallb_static_problems > 0
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: A member of the control plane VIP reports a problem.
            message: '{{ $labels.instance }} has reported {{ $labels.type }} for more than 5 minutes'
            runbook_url: docs/how-to/alerts.md#metallbcontrolplanevipproblem
        - alert: MetalLBSpeakerUnreachable
          expr: sum by (cluster, namespace, job, instance) (metallb_memberlist_members{state=~"suspect|dead"}) > 0
          for: 5m
          keep_firing_for: 3m
          labels:
            severity: warning
          annotations:
            summary: Speakers cannot reach each other.
            message: 'the speaker at {{ $labels.instance }} has not reached {{ $value }} other speakers by gossip for more than 5 minutes'
            runbook_url: docs/how-to/alerts.md#metallbspeakerunreachable
        - alert: MetalLBAddressConflict
          expr: group by (cluster, namespace, job, ip) (metallb_speaker_vip_fault{reason="AddressConflict"} > 0)
          for: 1m
          keep_firing_for: 3m
          labels:
            severity: critical
          annotations:
            summary: Another host uses a VIP.
            message: 'another host has used VIP {{ $labels.ip }} for more than 1 minute'
            runbook_url: docs/how-to/alerts.md#metallbaddressconflict
