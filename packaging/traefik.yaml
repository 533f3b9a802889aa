# Traefik 3.7 in front of three nodes. Put in your host name and their addresses. See docs/operations/load-balancing.md.
#   traefik --entryPoints.websecure.address=:443 --providers.file.filename=traefik.yaml
http:
  routers:
    presence:
      rule: Host(`presence.example`) && !PathRegexp(`(?i)^/metrics`)
      # Add your certResolver or certificate. Without one, Traefik uses a self-signed certificate.
      tls: {}
      middlewares: [compress, retry]
      service: presence
      # The access log would record the query, where browsers send their token.
      observability: { accessLogs: false }
  middlewares:
    compress: { compress: {} }
    # Try another node if one is stopping. The attempts must outlast a health check, because sticky sessions choose the same node until then.
    retry: { retry: { attempts: 5, initialInterval: 500ms } }
  serversTransports:
    presence: { forwardingTimeouts: { dialTimeout: 2s } }
  services:
    presence:
      loadBalancer:
        # Sticky sessions by client address, for SignalR's negotiation and for long polling.
        strategy: hrw
        serversTransport: presence
        # With the short interval, a restarted node is back in service before the next one drops out.
        healthCheck: { path: /health/ready, hostname: localhost, interval: 1s, unhealthyInterval: 100ms }
        servers:
          - url: http://10.0.0.4:5000
          - url: http://10.0.0.5:5000
          - url: http://10.0.0.6:5000
