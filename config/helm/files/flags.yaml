bgpGracefulShutdownTime: bgp-graceful-shutdown-time
bgpListenPort: bgp-listen-port
ignoreExcludeLB: ignore-exclude-lb
l2GracefulRestartTime: l2-graceful-restart-time
l2UplinkTimeout: l2-uplink-timeout
heartbeatPort: heartbeat-port
heartbeatTimeout: heartbeat-timeout
memberlistWAN: ml-wan-config
