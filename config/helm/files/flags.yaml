bgpGracefulShutdownTime: bgp-graceful-shutdown-time
bgpListenPort: bgp-listen-port
ignoreExcludeLB: ignore-exclude-lb
l2GracefulRestartTime: l2-graceful-restart-time
heartbeatPort: heartbeat-port
heartbeatTimeout: heartbeat-timeout
memberlistWAN: ml-wan-config
