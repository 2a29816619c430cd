# Expected: renders (a parent chart with `condition: metallb.enabled` passes this key down).
enabled: true
