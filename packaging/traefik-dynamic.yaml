# Traefik 3.7 in front of three nodes. Put in your host name and their addresses. See docs/operations/load-balancing.md.
#   traefik --entryPoints.websecure.address=:443 --providers.file.filename=traefik-dynamic.yaml
# Do not name this file traefik.yaml, which Traefik reads as its static configuration.
http:
  routers:
    presence:
      # Hides /metrics under any path base, but not a topic or key with that name. Traefik normalizes the path first.
      rule: Host(`presence.example`) && (!PathRegexp(`(?i)metrics/?$`) || PathRegexp(`(?i)/api/(topics|keys|broadcast)/`))
      # Add your certResolver or certificate. Without one, Traefik uses a self-signed certificate.
      tls: {}
      # Do not add "compress": it keeps a compressor in memory for each event stream. The nodes compress their scripts.
      middlewares: [retry]
      service: presence
      # The access log would record the query, where browsers send their token.
      observability: { accessLogs: false }
  middlewares:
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
