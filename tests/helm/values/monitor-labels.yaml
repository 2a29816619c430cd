# Expected: the ServiceMonitor of the speakers has the label.
prometheus: {rbacPrometheus: false, serviceMonitor: {enabled: true, speaker: {additionalLabels: {team: net}}}}
