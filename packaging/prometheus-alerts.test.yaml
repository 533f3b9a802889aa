# promtool test rules packaging/prometheus-alerts.test.yaml
rule_files: [prometheus-alerts.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="presence", instance="a:5000"}', values: "1 1 0x10" }
      - { series: 'up{job="presence", instance="b:5000"}', values: "1x12" }
      - { series: 'presence_nodes{job="presence", node="b:4053", state="Down"}', values: "0 0 1x10" }
      - { series: 'presence_nodes{job="presence", node="b:4053", state="Removed"}', values: "3x12" }
      - { series: 'presence_lag_time_seconds{job="presence", node="b:4053", peer="a:4053"}', values: "0 9 0 0 7x8" }
      - { series: 'presence_shards_down_total{job="presence", node="b:4053", shard="3"}', values: "_ _ _ _ 1x8" }
      - { series: 'presence_webhooks_dropped_total{job="presence", node="b:4053"}', values: "0 0 0 0 3x8" }
    alert_rule_test:
      - eval_time: 3m
        alertname: PresenceWebhookDropped
      - eval_time: 5m
        alertname: PresenceWebhookDropped
        exp_alerts:
          - exp_labels: { severity: ticket, job: presence, node: "b:4053" }
            exp_annotations:
              summary: Webhook events were dropped on b:4053
              description: The receiver has missed joins or leaves. The log of the node shows how the receiver responded.
      - eval_time: 1m
        alertname: PresenceNodeGone
      - eval_time: 4m
        alertname: PresenceNodeGone
        exp_alerts:
          - exp_labels: { severity: page, job: presence, instance: "a:5000" }
            exp_annotations:
              summary: a:5000 has been unreachable for one minute
              description: Either the node has stopped and its users have reconnected to other nodes, or Prometheus cannot reach it. If it has stopped, find the cause and restart it.
      - eval_time: 5m
        alertname: PresenceNodeDown
      - eval_time: 8m
        alertname: PresenceNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "b:4053" }
            exp_annotations:
              summary: b:4053 has not reached 1 other nodes for 5 minutes
              description: Either those nodes have crashed and were not replaced, or there is a network partition. GET /api/nodes lists them.
      - eval_time: 2m
        alertname: PresenceLag
      - eval_time: 6m
        alertname: PresenceLag
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "b:4053", peer: "a:4053" }
            exp_annotations:
              summary: b:4053 is 7s behind a:4053
              description: Changes are not being replicated, and gossip is not repairing them. Check the CPU of both nodes and the network between them.
      - eval_time: 3m
        alertname: PresenceShardDown
      - eval_time: 5m
        alertname: PresenceShardDown
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "b:4053" }
            exp_annotations:
              summary: b:4053 has a shard that is down
              description: The node is no longer ready. Save its log and restart it.
  - interval: 1m
    input_series:
      - { series: 'up{job="presence", instance="a:5000"}', values: "1x12" }
      - { series: 'up{job="presence", instance="b:5000"}', values: "1x12" }
      - { series: 'up{job="presence", instance="c:5000"}', values: "1x12" }
      - { series: 'presence_nodes{job="presence", node="a:4053", state="Up"}', values: "2x12" }
      - { series: 'presence_nodes{job="presence", node="b:4053", state="Up"}', values: "2 2 1x10" }
      - { series: 'presence_nodes{job="presence", node="c:4053", state="Removed"}', values: "0x12" }
    alert_rule_test:
      - eval_time: 4m
        alertname: PresenceClusterSplit
      - eval_time: 8m
        alertname: PresenceClusterSplit
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "b:4053" }
            exp_annotations:
              summary: b:4053 reaches fewer nodes than Prometheus does
              description: The cluster is split, and servers list different users. Check the network between them, and that all have the same seeds, token and TLS settings.
          - exp_labels: { severity: page, job: presence, node: "c:4053" }
            exp_annotations:
              summary: c:4053 reaches fewer nodes than Prometheus does
              description: The cluster is split, and servers list different users. Check the network between them, and that all have the same seeds, token and TLS settings.
  - name: A crashed node is replaced at another address, and a partition follows after 20 minutes
    interval: 1m
    input_series:
      - { series: 'up{job="presence", instance="a:5000"}', values: "1x30" }
      - { series: 'up{job="presence", instance="b:5000"}', values: "1 0 stale" }
      - { series: 'up{job="presence", instance="c:5000"}', values: "_ _ 1x28" }
      - { series: 'presence_nodes{job="presence", node="a:4053", state="Up"}', values: "1 stale 1x17 stale" }
      - { series: 'presence_nodes{job="presence", node="a:4053", state="Down"}', values: "_ 1x29" }
    alert_rule_test:
      - eval_time: 7m
        alertname: PresenceNodeDown
      - eval_time: 7m
        alertname: PresenceNodeGone
      - eval_time: 7m
        alertname: PresenceClusterSplit
      - eval_time: 19m
        alertname: PresenceNodeDown
      - eval_time: 26m
        alertname: PresenceNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "a:4053" }
            exp_annotations:
              summary: a:4053 has not reached 1 other nodes for 5 minutes
              description: Either those nodes have crashed and were not replaced, or there is a network partition. GET /api/nodes lists them.
  - interval: 1m
    input_series:
      - { series: 'up{job="another", instance="a:5000"}', values: "1x12" }
    alert_rule_test:
      - eval_time: 4m
        alertname: PresenceUnseen
      - eval_time: 6m
        alertname: PresenceUnseen
        exp_alerts:
          - exp_labels: { severity: page, job: presence }
            exp_annotations:
              summary: Prometheus has had no presence targets for 5 minutes
              description: No other alert can fire for this cluster. Check that nodes are running, and that the Prometheus job named presence discovers them.
  - interval: 1m
    input_series:
      - { series: 'presence_webhooks_stopped{job="presence", node="a:4053"}', values: "0 0 1x180" }
      - { series: 'presence_tokens_rejected_total{job="presence", node="a:4053", reason="audience"}', values: "0+60x20" }
      - { series: 'presence_tokens_rejected_total{job="presence", node="a:4053", reason="expired"}', values: "0+1x20" }
    alert_rule_test:
      - eval_time: 1m
        alertname: PresenceWebhookStopped
      - eval_time: 3h
        alertname: PresenceWebhookStopped
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "a:4053" }
            exp_annotations:
              summary: a:4053 has stopped sending webhooks
              description: The receiver answered 410 Gone. Fix the receiver, then restart the node.
      - eval_time: 5m
        alertname: PresenceTokensRejected
      - eval_time: 15m
        alertname: PresenceTokensRejected
        exp_alerts:
          - exp_labels: { severity: ticket, job: presence, reason: audience }
            exp_annotations:
              summary: User tokens have been rejected for 10 minutes with the reason audience
              description: Run presence-tracker token --check with one of the tokens to see the cause.
  - interval: 1m
    input_series:
      - { series: 'presence_store_failing{job="presence", node="a:4053"}', values: "0 1x10" }
      - { series: 'presence_store_failing{job="presence", node="b:4053"}', values: "0 1 0x9" }
    alert_rule_test:
      - eval_time: 2m
        alertname: PresenceStoreFailing
      - eval_time: 5m
        alertname: PresenceStoreFailing
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "a:4053" }
            exp_annotations:
              summary: The store of a:4053 is failing or too slow
              description: New bans and last-seen times may not survive a restart, and older times may be reported as unknown. The log of the node has the cause.
  - interval: 15s
    input_series:
      - { series: 'presence_redis_connected{job="presence", node="a:1"}', values: "1 0x11 1x10" }
      - { series: 'presence_redis_connected{job="presence", node="b:1"}', values: "1 0 0 1x20" }
    alert_rule_test:
      - eval_time: 1m
        alertname: PresenceRedisDisconnected
      - eval_time: 2m
        alertname: PresenceRedisDisconnected
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "a:1" }
            exp_annotations:
              summary: a:1 has not been connected to Redis for one minute
              description: The node cannot reach other nodes, and lists only its own users. The log of the node has the cause.
      - eval_time: 4m
        alertname: PresenceRedisDisconnected
  - interval: 1m
    input_series:
      - { series: 'presence_overloaded{job="presence", node="a:4053",cause="Memory"}', values: "0 0 1x10" }
      - { series: 'presence_overloaded{job="presence", node="a:4053",cause="ThreadPool"}', values: "0x5 1 0x5" }
    alert_rule_test:
      - eval_time: 3m
        alertname: PresenceOverloaded
      - eval_time: 7m
        alertname: PresenceOverloaded
        exp_alerts:
          - exp_labels: { severity: ticket, job: presence, node: "a:4053", cause: Memory }
            exp_annotations:
              summary: a:4053 is overloaded (Memory)
              description: The node delays frequent updates or rejects new clients. Its log has the remedy.
  - name: Two healthy clusters of different sizes, and a job of another application that is down
    interval: 1m
    input_series:
      - { series: 'up{job="presence", instance="a:5000"}', values: "1x90" }
      - { series: 'presence_nodes{job="presence", node="a:4053", state="Up"}', values: "1x90" }
      - { series: 'up{job="presence", instance="b:5000"}', values: "1x90" }
      - { series: 'presence_nodes{job="presence", node="b:4053", state="Up"}', values: "1x90" }
      - { series: 'up{job="staging", instance="s:5000"}', values: "1x90" }
      - { series: 'presence_nodes{job="staging", node="s:4053", state="Removed"}', values: "0x90" }
      - { series: 'up{job="presence-redis", instance="r:5000"}', values: "0x90" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[90m])', eval_time: 90m, exp_samples: [] }
  - name: A healthy cluster whose job has another name
    interval: 1m
    input_series:
      - { series: 'up{job="chat", instance="a:5000"}', values: "1x20" }
      - { series: 'presence_nodes{job="chat", node="a:4053", state="Removed"}', values: "0x20" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: [] }
  - name: A rolling restart, in which each new node is briefly overloaded and has a blocked peer
    interval: 30s
    input_series:
      - { series: 'up{job="presence", instance="a:5000"}', values: "1 1 0 stale" }
      - { series: 'presence_nodes{job="presence", node="a:4053", state="Up"}', values: "1 1 stale" }
      - { series: 'up{job="presence", instance="b:5000"}', values: "1 1 1 1 1 1 0 stale" }
      - { series: 'presence_nodes{job="presence", node="b:4053", state="Up"}', values: "1 2 1 1 1 2 stale" }
      - { series: 'up{job="presence", instance="c:5000"}', values: "_ 1x40" }
      - { series: 'presence_nodes{job="presence", node="c:4053", state="Up"}', values: "_ 2 1 1 1 2 1x35" }
      - { series: 'up{job="presence", instance="d:5000"}', values: "_ _ _ _ _ 1x36" }
      - { series: 'presence_nodes{job="presence", node="d:4053", state="Up"}', values: "_ _ _ _ _ 2 1x35" }
      - { series: 'presence_overloaded{job="presence", node="d:4053", cause="ThreadPool"}', values: "_ _ _ _ _ 1 1 1 0x33" }
      - { series: 'presence_peers_blocked{job="presence", node="d:4053"}', values: "_ _ _ _ _ 1 1 0x34" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: [] }
  - name: A second cluster, whose nodes have the same addresses, loses one node and later all its targets
    interval: 1m
    input_series:
      - { series: 'up{job="presence", instance="a:5000"}', values: "1x40" }
      - { series: 'presence_nodes{job="presence", node="a:4053", state="Up"}', values: "1x40" }
      - { series: 'up{job="presence", instance="b:5000"}', values: "1x40" }
      - { series: 'presence_nodes{job="presence", node="b:4053", state="Up"}', values: "1x40" }
      - { series: 'up{job="staging", instance="a:5000"}', values: "1x19 stale" }
      - { series: 'presence_nodes{job="staging", node="a:4053", state="Up"}', values: "1 stale" }
      - { series: 'presence_nodes{job="staging", node="a:4053", state="Removed"}', values: "0x19 stale" }
      - { series: 'up{job="staging", instance="b:5000"}', values: "1 0x18 stale" }
      - { series: 'presence_nodes{job="staging", node="b:4053", state="Up"}', values: "1 stale" }
      - { series: 'presence_nodes{job="staging", node="a:4053", state="Down"}', values: "_ 1x18 stale" }
    alert_rule_test:
      - eval_time: 10m
        alertname: PresenceNodeGone
        exp_alerts:
          - exp_labels: { severity: page, job: staging, instance: "b:5000" }
            exp_annotations:
              summary: b:5000 has been unreachable for one minute
              description: Either the node has stopped and its users have reconnected to other nodes, or Prometheus cannot reach it. If it has stopped, find the cause and restart it.
      - eval_time: 10m
        alertname: PresenceNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: staging, node: "a:4053" }
            exp_annotations:
              summary: a:4053 has not reached 1 other nodes for 5 minutes
              description: Either those nodes have crashed and were not replaced, or there is a network partition. GET /api/nodes lists them.
      - eval_time: 10m
        alertname: PresenceClusterSplit
      - eval_time: 22m
        alertname: PresenceUnseen
      - eval_time: 30m
        alertname: PresenceUnseen
        exp_alerts:
          - exp_labels: { severity: page, job: staging }
            exp_annotations:
              summary: Prometheus has had no staging targets for 5 minutes
              description: No other alert can fire for this cluster. Check that nodes are running, and that the Prometheus job named staging discovers them.
  - name: The nodes also export through OTLP for a while, under a job without targets, and one has replaced a crashed pod
    interval: 1m
    input_series:
      - { series: 'up{job="presence", instance="a:5000"}', values: "1x40" }
      - { series: 'presence_nodes{job="presence", node="a:4053", state="Down"}', values: "1x40" }
      - { series: 'presence_nodes{job="presence-tracker", node="a:4053", state="Down"}', values: "1x20" }
    promql_expr_test:
      - { expr: "count_over_time(ALERTS[40m])", eval_time: 40m, exp_samples: [] }
  - name: A cluster that only exports through OTLP loses a node
    interval: 1m
    input_series:
      - { series: 'presence_nodes{job="presence-tracker", node="a:4053", state="Down"}', values: "1x10" }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS)
        eval_time: 10m
        exp_samples: [{ labels: '{alertname="PresenceNodeDown"}', value: 1 }]
  - name: A webhook receiver fails for ten minutes, and another for one
    interval: 1m
    input_series:
      - { series: 'presence_webhooks_failing{job="presence", node="a:4053"}', values: "0 1x9 0x5" }
      - { series: 'presence_webhooks_failing{job="staging", node="a:4053"}', values: "0 0 0 0 1 0x10" }
    alert_rule_test:
      - eval_time: 3m
        alertname: PresenceWebhookFailing
      - eval_time: 4m
        alertname: PresenceWebhookFailing
        exp_alerts:
          - exp_labels: { severity: page, job: presence, node: "a:4053" }
            exp_annotations:
              summary: Webhook requests of a:4053 have been failing for 3 minutes
              description: The receiver's list of users is out of date, and events are dropped when their retries end. The log of the node has the cause.
      - eval_time: 11m
        alertname: PresenceWebhookFailing
  - name: A blocked peer, invalid messages and slow subscribers
    interval: 1m
    input_series:
      - { series: 'presence_peers_blocked{job="presence", node="a:4053"}', values: "0 1x70" }
      - { series: 'presence_wire_refused_total{job="presence", node="a:4053"}', values: "0+1x70" }
      - { series: 'presence_subscriptions_lagged_total{job="presence", node="a:4053"}', values: "0+60x70" }
    alert_rule_test:
      - eval_time: 9m
        alertname: PresencePeerBlocked
      - eval_time: 12m
        alertname: PresencePeerBlocked
        exp_alerts:
          - exp_labels: { severity: ticket, job: presence, node: "a:4053" }
            exp_annotations:
              summary: a:4053 has had a blocked peer for 10 minutes
              description: A peer is not acknowledging changes fast enough. The peer label of presence_pushes_unacknowledged identifies it.
      - eval_time: 50m
        alertname: PresenceStranger
      - eval_time: 65m
        alertname: PresenceStranger
        exp_alerts:
          - exp_labels: { severity: ticket, job: presence, node: "a:4053" }
            exp_annotations:
              summary: a:4053 is rejecting messages on its node port
              description: Something other than a node is connecting to that port, or a rolling upgrade was not completed.
      - eval_time: 9m
        alertname: PresenceReadersLag
      - eval_time: 15m
        alertname: PresenceReadersLag
        exp_alerts:
          - exp_labels: { severity: ticket, job: presence, node: "a:4053" }
            exp_annotations:
              summary: Subscribers on a:4053 are falling behind
              description: Their queues overflow, so their diffs are being merged. Find the slow subscriber, or increase presence.subscriber-queue.
