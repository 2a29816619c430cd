bgpDrainWait: bgp-drain-wait
bgpListenPort: bgp-listen-port
ignoreExcludeLB: ignore-exclude-lb
l2Away: l2-away
l2UplinkCheck: l2-uplink-check
livenessPort: liveness-port
livenessTimeout: liveness-timeout
memberlistWAN: ml-wan-config
