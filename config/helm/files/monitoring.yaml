apiVersion: v1
kind: ServiceAccount
metadata:
  labels:
    app: metallb
  name: metrics-reader
  namespace: metallb-system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  labels:
    app: metallb
  name: metallb-system:metrics-reader
rules:
- nonResourceURLs:
  - /metrics
  verbs:
  - get
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    app: metallb
  name: metallb-system:metrics-reader
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: metallb-system:metrics-reader
subjects:
- kind: ServiceAccount
  name: metrics-reader
  namespace: metallb-system
---
apiVersion: v1
data:
  dashboard.json: |
    {
      "uid": "metallb-c",
      "title": "MetalLB",
      "tags": [
        "metallb"
      ],
      "schemaVersion": 36,
      "version": 3,
      "editable": true,
      "refresh": "30s",
      "time": {
        "from": "now-3h",
        "to": "now"
      },
      "templating": {
        "list": [
          {
            "name": "datasource",
            "type": "datasource",
            "query": "prometheus",
            "label": "Data source"
          },
          {
            "name": "service",
            "type": "query",
            "label": "Service",
            "datasource": {
              "type": "prometheus",
              "uid": "${datasource}"
            },
            "query": "label_values(metallb_speaker_announced, service)",
            "refresh": 2,
            "sort": 1,
            "multi": true,
            "includeAll": true,
            "allValue": ".*",
            "current": {
              "text": "All",
              "value": "$__all"
            }
          }
        ]
      },
      "panels": [
        {
          "id": 1,
          "title": "Leader",
          "type": "stat",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 0,
            "w": 6,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum(metallb_operator_leader)",
              "legendFormat": "leaders"
            }
          ]
        },
        {
          "id": 2,
          "title": "Live gossip members",
          "type": "stat",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 6,
            "y": 0,
            "w": 6,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "min(metallb_memberlist_members{state=\"alive\"})",
              "legendFormat": "minimum across speakers"
            }
          ]
        },
        {
          "id": 3,
          "title": "Services announced",
          "type": "stat",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 12,
            "y": 0,
            "w": 6,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "count(count by (service) (metallb_speaker_announced))",
              "legendFormat": "Services"
            }
          ]
        },
        {
          "id": 4,
          "title": "BGP sessions down",
          "type": "stat",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 18,
            "y": 0,
            "w": 6,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "count(metallb_bgp_session_up == 0) or vector(0)",
              "legendFormat": "down"
            }
          ]
        },
        {
          "id": 15,
          "title": "Layer 2 VIP owners",
          "type": "state-timeline",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 8,
            "w": 24,
            "h": 10
          },
          "fieldConfig": {
            "defaults": {
              "min": 0,
              "color": {
                "mode": "fixed",
                "fixedColor": "green"
              },
              "custom": {
                "fillOpacity": 80,
                "lineWidth": 0
              },
              "mappings": [
                {
                  "type": "value",
                  "options": {
                    "1": {
                      "text": "owner",
                      "color": "green",
                      "index": 0
                    }
                  }
                }
              ]
            },
            "overrides": []
          },
          "options": {
            "showValue": "never",
            "mergeValues": true,
            "rowHeight": 0.8,
            "legend": {
              "showLegend": false
            }
          },
          "targets": [
            {
              "refId": "A",
              "expr": "max by (service, ip, node) (metallb_speaker_announced{protocol=\"layer2\", service=~\"$service\"})",
              "legendFormat": "{{service}} {{ip}} {{node}}"
            }
          ]
        },
        {
          "id": 16,
          "title": "Failure detection time",
          "type": "bargauge",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 18,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0,
              "decimals": 0
            },
            "overrides": []
          },
          "options": {
            "orientation": "vertical",
            "displayMode": "basic",
            "reduceOptions": {
              "calcs": [
                "lastNotNull"
              ]
            }
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (le) (increase(metallb_layer2_failover_duration_seconds_bucket{stage=\"detect\"}[$__range]))",
              "legendFormat": "{{le}} s",
              "format": "heatmap",
              "instant": true
            }
          ]
        },
        {
          "id": 17,
          "title": "Unannounced Services",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 12,
            "y": 18,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "max(metallb_speaker_announceable_services) - (count(count by (service) (metallb_speaker_announced)) or vector(0))",
              "legendFormat": "not announced"
            }
          ]
        },
        {
          "id": 5,
          "title": "Addresses in use",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 26,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "metallb_allocator_addresses_in_use_total",
              "legendFormat": "{{pool}}"
            }
          ]
        },
        {
          "id": 6,
          "title": "Pool usage",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 12,
            "y": 26,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "percentunit",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "metallb_allocator_addresses_in_use_total / on(pool) metallb_allocator_addresses_total",
              "legendFormat": "{{pool}}"
            }
          ]
        },
        {
          "id": 7,
          "title": "Announced by node",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 34,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (node, protocol) (metallb_speaker_announced)",
              "legendFormat": "{{node}} {{protocol}}"
            }
          ]
        },
        {
          "id": 8,
          "title": "Gossip members by state",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 12,
            "y": 34,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "max by (state) (metallb_memberlist_members)",
              "legendFormat": "{{state}}"
            }
          ]
        },
        {
          "id": 9,
          "title": "ARP and NDP",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 42,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "pps",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum(rate(metallb_layer2_requests_received[5m]))",
              "legendFormat": "requests"
            },
            {
              "refId": "B",
              "expr": "sum(rate(metallb_layer2_responses_sent[5m]))",
              "legendFormat": "replies"
            },
            {
              "refId": "C",
              "expr": "sum(rate(metallb_layer2_gratuitous_sent[5m]))",
              "legendFormat": "gratuitous"
            }
          ]
        },
        {
          "id": 10,
          "title": "Layer 2 drops and conflicts",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 12,
            "y": 42,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (reason) (rate(metallb_layer2_dropped_total[5m]))",
              "legendFormat": "dropped: {{reason}}"
            },
            {
              "refId": "B",
              "expr": "sum by (ip) (increase(metallb_layer2_conflicts_total[5m]))",
              "legendFormat": "conflict: {{ip}}"
            }
          ]
        },
        {
          "id": 11,
          "title": "BGP prefixes",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 50,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (peer) (metallb_bgp_announced_prefixes_total)",
              "legendFormat": "{{peer}} announced"
            },
            {
              "refId": "B",
              "expr": "sum by (peer) (metallb_bgp_pending_prefixes_total)",
              "legendFormat": "{{peer}} pending"
            }
          ]
        },
        {
          "id": 12,
          "title": "BGP messages",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 12,
            "y": 50,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "mps",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (peer) (rate(metallb_bgp_updates_total[5m]))",
              "legendFormat": "{{peer}} updates sent"
            },
            {
              "refId": "B",
              "expr": "sum by (peer) (rate(metallb_bgp_notifications_sent[5m]))",
              "legendFormat": "{{peer}} notifications sent"
            }
          ]
        },
        {
          "id": 13,
          "title": "Webhook requests",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 0,
            "y": 58,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "short",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum(rate(metallb_webhook_requests_total[5m]))",
              "legendFormat": "requests"
            },
            {
              "refId": "B",
              "expr": "histogram_quantile(0.99, sum by (le) (rate(metallb_webhook_request_duration_seconds_bucket[5m])))",
              "legendFormat": "p99 latency (s)"
            }
          ]
        },
        {
          "id": 14,
          "title": "Requests to the API server",
          "type": "timeseries",
          "datasource": {
            "type": "prometheus",
            "uid": "${datasource}"
          },
          "gridPos": {
            "x": 12,
            "y": 58,
            "w": 12,
            "h": 8
          },
          "fieldConfig": {
            "defaults": {
              "unit": "reqps",
              "min": 0
            },
            "overrides": []
          },
          "targets": [
            {
              "refId": "A",
              "expr": "sum by (code) (rate(rest_client_requests_total[5m]))",
              "legendFormat": "{{code}}"
            },
            {
              "refId": "B",
              "expr": "sum(rate(metallb_k8s_client_update_errors_total[5m]))",
              "legendFormat": "update errors"
            }
          ]
        }
      ]
    }
kind: ConfigMap
metadata:
  labels:
    app: metallb
    grafana_dashboard: "1"
  name: metallb-dashboard
  namespace: metallb-system
---
apiVersion: v1
kind: Secret
metadata:
  annotations:
    kubernetes.io/service-account.name: metrics-reader
  labels:
    app: metallb
  name: metrics-token
  namespace: metallb-system
type: kubernetes.io/service-account-token
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  labels:
    app: metallb
    component: controller
  name: controller
  namespace: metallb-system
spec:
  jobLabel: component
  podMetricsEndpoints:
  - bearerTokenSecret:
      key: token
      name: metrics-token
    path: /metrics
    port: metricshttps
    scheme: https
    tlsConfig:
      insecureSkipVerify: true
  selector:
    matchExpressions:
    - key: component
      operator: In
      values:
      - controller
      - webhook-server
    matchLabels:
      app: metallb
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  labels:
    app: metallb
    component: speaker
  name: speaker
  namespace: metallb-system
spec:
  jobLabel: component
  podMetricsEndpoints:
  - bearerTokenSecret:
      key: token
      name: metrics-token
    path: /metrics
    port: metricshttps
    scheme: https
    tlsConfig:
      insecureSkipVerify: true
  selector:
    matchLabels:
      app: metallb
      component: speaker
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  labels:
    app: metallb
  name: metallb-rules
  namespace: metallb-system
spec:
  groups:
  - name: metallb.rules
    rules:
    - alert: MetalLBStaleConfig
      annotations:
        message: '{{ $labels.job }} on {{ $labels.pod }} has had a stale configuration
          for more than 1 minute'
      expr: metallb_k8s_client_config_stale_bool == 1
      for: 1m
      labels:
        severity: warning
    - alert: MetalLBConfigNotLoaded
      annotations:
        message: '{{ $labels.job }} on {{ $labels.pod }} has not loaded a configuration
          for more than 1 minute'
      expr: metallb_k8s_client_config_loaded_bool == 0
      for: 1m
      labels:
        severity: warning
    - alert: MetalLBNodeUnhealthy
      annotations:
        message: node {{ $labels.target_node }} has been unhealthy for more than 3
          minutes. kubectl metallb status shows the cause
      expr: count by (target_node) (metallb_speaker_node_state{state=~"Down|Restarting|Stopped"}
        or metallb_speaker_node_fault)
      for: 3m
      labels:
        severity: warning
    - alert: MetalLBAddressPoolExhausted
      annotations:
        message: pool {{ $labels.pool }} has been exhausted for more than 1 minute
      expr: metallb_allocator_addresses_in_use_total >= on(pool) metallb_allocator_addresses_total
      for: 1m
      labels:
        severity: critical
    - alert: MetalLBAddressPoolUsage75Percent
      annotations:
        message: more than 75% of the addresses of pool {{ $labels.pool }} are in
          use
      expr: metallb_allocator_addresses_in_use_total / on(pool) metallb_allocator_addresses_total
        * 100 > 75
      labels:
        severity: warning
    - alert: MetalLBAddressPoolUsage85Percent
      annotations:
        message: more than 85% of the addresses of pool {{ $labels.pool }} are in
          use
      expr: metallb_allocator_addresses_in_use_total / on(pool) metallb_allocator_addresses_total
        * 100 > 85
      labels:
        severity: warning
    - alert: MetalLBAddressPoolUsage95Percent
      annotations:
        message: more than 95% of the addresses of pool {{ $labels.pool }} are in
          use
      expr: metallb_allocator_addresses_in_use_total / on(pool) metallb_allocator_addresses_total
        * 100 > 95
      labels:
        severity: warning
    - alert: MetalLBAddressFamilyNearlyExhausted
      annotations:
        message: more than 90% of the {{ $labels.family }} addresses of pool {{ $labels.pool
          }} are in use
      expr: |
        label_replace(metallb_allocator_ipv4_addresses_in_use_total / on(pool) metallb_allocator_ipv4_addresses_total, "family", "IPv4", "", "") > 0.9
        or
        label_replace(metallb_allocator_ipv6_addresses_in_use_total / on(pool) metallb_allocator_ipv6_addresses_total, "family", "IPv6", "", "") > 0.9
      for: 1m
      labels:
        severity: warning
    - alert: MetalLBBGPSessionDown
      annotations:
        message: the BGP session between {{ $labels.pod }} and {{ $labels.peer }}
          has been down for more than 1 minute
      expr: metallb_bgp_session_up == 0
      for: 1m
      labels:
        severity: critical
    - alert: MetalLBServiceNotAnnounced
      annotations:
        message: '{{ $value }} Services with an IP and ready endpoints have not been
          announced for more than 1 minute. kubectl metallb status lists them'
      expr: max(metallb_speaker_announceable_services) - (count(count by (service)
        (metallb_speaker_announced)) or vector(0)) > 0
      for: 1m
      labels:
        severity: critical
    - alert: MetalLBNoLeader
      annotations:
        message: the operator has had no leader for more than 1 minute; IPs are not
          being allocated
      expr: sum(metallb_operator_leader) == 0
      for: 1m
      labels:
        severity: critical
    - alert: MetalLBSpeakerUnreachable
      annotations:
        message: '{{ $labels.pod }} has not reached {{ $value }} other speakers by
          gossip for more than 5 minutes'
      expr: metallb_memberlist_members{state=~"suspect|dead"} > 0
      for: 5m
      labels:
        severity: warning
    - alert: MetalLBAddressConflict
      annotations:
        message: '{{ $labels.pod }} detected another host using VIP {{ $labels.ip
          }}'
      expr: increase(metallb_layer2_conflicts_total[10m]) > 0
      labels:
        severity: critical
