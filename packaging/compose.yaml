# Three nodes and their database behind nginx, at http://localhost:8080. See docs/operations/docker.md.
name: presence
services:
  presence:
    build: ..
    restart: unless-stopped
    # Allow a node 35 s to move its clients and leases and exit; see docs/reference/shutdown.md. Docker's default is 10 s.
    stop_grace_period: 35s
    deploy: { replicas: 3 }
    depends_on:
      database: { condition: service_healthy }
    volumes: ["database-socket:/run/postgresql"]
    environment:
      PRESENCE_NODE_PUBLIC_HOST: auto
      PRESENCE_DISCOVERY_DNS: presence:4053
      PRESENCE_HUB_DRAIN_TIMEOUT: 20s
      PRESENCE_STORE: Host=/run/postgresql;Username=presence;Database=presence
      PRESENCE_API_KEY: ${PRESENCE_API_KEY:?Set it to the output of openssl rand -base64 32}
      PRESENCE_TOKEN: ${PRESENCE_TOKEN:?Set it to the output of openssl rand -base64 32}
      # Without a value, a variable is passed on only if it is set in your shell.
      PRESENCE_JWT_SECRET:
      PRESENCE_ALLOWED_ORIGINS:
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
  database:
    image: postgres:18-alpine
    restart: unless-stopped
    # It has no network, so only the containers that mount its socket can connect.
    network_mode: none
    environment: { POSTGRES_USER: presence, POSTGRES_HOST_AUTH_METHOD: trust }
    volumes: ["database:/var/lib/postgresql", "database-socket:/var/run/postgresql"]
    healthcheck: { test: [CMD, pg_isready, -h, 127.0.0.1, -U, presence], interval: 2s, retries: 30 }
  proxy:
    image: nginx:1.30-alpine
    restart: unless-stopped
    depends_on:
      presence: { condition: service_healthy }
    # Add TLS before you publish the port to other machines.
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["./nginx.conf:/etc/nginx/nginx.conf:ro"]
volumes:
  database:
  database-socket:
