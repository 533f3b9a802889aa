# Alert rules for PresenceTracker. Severity "page" needs immediate attention; "ticket" can wait until the next day. In prometheus.yml:
#   rule_files: [prometheus-alerts.yaml]
#   scrape_configs: [{ job_name: presence, static_configs: [{ targets: ["node1:5000", "node2:5000"] }] }]
# In Kubernetes:
#   scrape_configs: [{ job_name: presence, dns_sd_configs: [{ names: [presence-nodes.NAMESPACE.svc.cluster.local], type: A, port: 5000 }] }]
# Give each cluster a job of its own, which scrapes nothing else. The job "presence" is always watched. A job with another name is watched
# for a day after one of its nodes was last scraped.
# If the nodes have an API key, add it to the job: authorization: { credentials_file: /etc/prometheus/presence-api-key }
# If the nodes set AllowedHosts, include node1 and node2. Otherwise /metrics returns 400, and all nodes appear to be down.
# See docs/reference/metrics.md for the metrics, and docs/operations/troubleshooting.md for what to do.
groups:
  - name: presence
    rules:
      - alert: PresenceNodeGone
        expr: (up{job="presence"} or up and on (job) last_over_time(presence_nodes[1d])) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has been unreachable for one minute"
          description: Either the node has stopped and its users have reconnected to other nodes, or Prometheus cannot reach it. If it has stopped, find the cause and restart it.
      - record: job:presence:scraped
        # Nodes that export through OTLP have a job too, which never has targets.
        expr: group by (job) (presence_nodes and on (job) up)
      - alert: PresenceUnseen
        # The other rules need a time series, and there is none when Prometheus discovers no node.
        expr: >-
          group by (job) (last_over_time(job:presence:scraped[1d])) unless on (job) up
          or absent(up{job="presence"}) unless on () last_over_time(presence_nodes[1d])
        for: 5m
        labels: { severity: page }
        annotations:
          summary: Prometheus has had no {{ $labels.job }} targets for 5 minutes
          description: No other alert can fire for this cluster. Check that nodes are running, and that the Prometheus job named {{ $labels.job }} discovers them.
      - alert: PresenceNodeDown
        # A crashed pod stays listed as down after it was replaced. That is no problem if the node reaches every target of Prometheus.
        # If a scraped node also exports through OTLP, only its scraped job can tell.
        expr: >-
          max by (job, node) (presence_nodes{state="Down"}) > 0
          unless (sum by (job, node) (presence_nodes{state=~"Up|Suspect"}) or sum by (job, node) (presence_nodes{state="Down"}) * 0) + 1
          >= on (job) group_left count by (job) (up)
          unless on (job, node) (presence_nodes unless on (job) up and on (node) (presence_nodes and on (job) up))
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.node }} has not reached {{ $value }} other nodes for 5 minutes"
          description: Either those nodes have crashed and were not replaced, or there is a network partition. GET /api/nodes lists them.
      - alert: PresenceClusterSplit
        # PresenceNodeDown misses nodes that never met, or that removed each other after a long partition.
        # A node that reaches no other node has no series for the state Up.
        expr: >-
          (sum by (job, node) (presence_nodes{state=~"Up|Suspect"}) or sum by (job, node) (presence_nodes{state="Removed"}) * 0) + 1
          < on (job) group_left count by (job) (up == 1)
        for: 5m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.node }} reaches fewer nodes than Prometheus does"
          description: The cluster is split, and servers list different users. Check the network between them, and that all have the same seeds, token and TLS settings.
      - alert: PresenceRedisDisconnected
        # A restart or a failover of Redis is shorter, and goes unnoticed by users. Only nodes that connect through Redis have this metric.
        expr: min by (job, node) (presence_redis_connected) == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.node }} has not been connected to Redis for one minute"
          description: The node cannot reach other nodes, and lists only its own users. The log of the node has the cause.
      - alert: PresenceShardDown
        # A shard stays down until the process restarts, which also resets the counter.
        expr: sum by (job, node) (presence_shards_down_total) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.node }} has a shard that is down"
          description: The node is no longer ready. Save its log and restart it.
      - alert: PresenceLag
        expr: max by (job, node, peer) (presence_lag_time_seconds) > 5
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.node }} is {{ $value | humanizeDuration }} behind {{ $labels.peer }}"
          description: Changes are not being replicated, and gossip is not repairing them. Check the CPU of both nodes and the network between them.
      - alert: PresenceOverloaded
        # Without the offset, a node that is busy in its first minute would have an average of 1.
        expr: avg_over_time(presence_overloaded[5m]) > 0.5 and presence_overloaded offset 4m
        for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.node }} is overloaded ({{ $labels.cause }})"
          description: The node delays frequent updates or rejects new clients. Its log has the remedy.
      - alert: PresencePeerBlocked
        expr: presence_peers_blocked > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.node }} has had a blocked peer for 10 minutes"
          description: A peer is not acknowledging changes fast enough. The peer label of presence_pushes_unacknowledged identifies it.
      - alert: PresenceStranger
        # This is expected during a rolling upgrade.
        expr: sum by (job, node) (increase(presence_wire_refused_total[1h])) > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.node }} is rejecting messages on its node port"
          description: Something other than a node is connecting to that port, or a rolling upgrade was not completed.
      - alert: PresenceWebhookFailing
        expr: max by (job, node) (presence_webhooks_failing) > 0
        for: 3m
        labels: { severity: page }
        annotations:
          summary: Webhook requests of {{ $labels.node }} have been failing for 3 minutes
          description: The receiver's list of users is out of date, and events are dropped when their retries end. The log of the node has the cause.
      - alert: PresenceWebhookDropped
        expr: sum by (job, node) (increase(presence_webhooks_dropped_total[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: Webhook events were dropped on {{ $labels.node }}
          description: The receiver has missed joins or leaves. The log of the node shows how the receiver responded.
      - alert: PresenceWebhookStopped
        expr: max by (job, node) (presence_webhooks_stopped) > 0
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.node }} has stopped sending webhooks"
          description: The receiver answered 410 Gone. Fix the receiver, then restart the node.
      - alert: PresenceTokensRejected
        # A few rejections are normal, such as expired tokens from devices that wake up. Raise the threshold for a large cluster.
        expr: sum by (job, reason) (rate(presence_tokens_rejected_total[5m])) > 0.1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: User tokens have been rejected for 10 minutes with the reason {{ $labels.reason }}
          description: Run presence-tracker token --check with one of the tokens to see the cause.
      - alert: PresenceReadersLag
        expr: sum by (job, node) (rate(presence_subscriptions_lagged_total[10m])) > 0.1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: Subscribers on {{ $labels.node }} are falling behind
          description: Their queues overflow, so their diffs are being merged. Find the slow subscriber, or increase presence.subscriber-queue.
      - alert: PresenceStoreFailing
        expr: >-
          max by (job, node) (presence_store_failing) > 0
          or sum by (job, node) (rate(presence_store_failures_total[2m])) > 0
          or sum by (job, node) (rate(presence_store_dropped_total[2m])) > 0
        for: 3m
        labels: { severity: page }
        annotations:
          summary: The store of {{ $labels.node }} is failing or too slow
          description: New bans and last-seen times may not survive a restart, and older times may be reported as unknown. The log of the node has the cause.
