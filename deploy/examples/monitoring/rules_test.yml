rule_files:
  - rules.yml

tests:
  - name: a change of the leader is not a lost quorum
    interval: 1m
    input_series:
      - series: swarm_manager_leader{hostname="a"}
        values: 1 1 0x10
      - series: swarm_manager_leader{hostname="b"}
        values: 0 0 1 1 1 0x7
    alert_rule_test:
      - alertname: SwarmNoLeader
        eval_time: 4m
        exp_alerts: []
      - alertname: SwarmNoLeader
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No manager is the leader, so tasks are not scheduled or restarted.

  - name: a shortage is one alert across a change of the leader
    interval: 1m
    input_series:
      - series: swarm_service_replicas_desired{service="web",hostname="a"}
        values: 3 3 3 stale
      - series: swarm_service_replicas_running{service="web",hostname="a"}
        values: 2 2 2 stale
      - series: swarm_service_replicas_desired{service="web",hostname="b"}
        values: _ _ 3x10
      - series: swarm_service_replicas_running{service="web",hostname="b"}
        values: _ _ 2 2 2 2 2 3x5
    alert_rule_test:
      - alertname: SwarmServiceDegraded
        eval_time: 4m
        exp_alerts: []
      - alertname: SwarmServiceDegraded
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, service: web}
            exp_annotations:
              summary: Service web runs fewer tasks than it should.
      - alertname: SwarmServiceDegraded
        eval_time: 8m
        exp_alerts: []

  - name: restarts under two leaders add up
    interval: 1m
    input_series:
      - series: swarm_service_restarts_total{service="web",hostname="a"}
        values: 0 1 2 2 2 stale
      - series: swarm_service_restarts_total{service="web",hostname="b"}
        values: _ _ _ _ _ 0 1 2 2 2 2
    alert_rule_test:
      - alertname: SwarmServiceRestarting
        eval_time: 4m
        exp_alerts: []
      - alertname: SwarmServiceRestarting
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, service: web}
            exp_annotations:
              summary: Tasks of web have restarted more than three times in 15 minutes.

  - name: an update that awaits promotion is not paused
    interval: 1m
    input_series:
      - series: swarm_service_update_state{service="web",state="paused"}
        values: 1x10
      - series: swarm_service_update_state{service="api",state="awaiting_promotion"}
        values: 1x10
    alert_rule_test:
      - alertname: SwarmUpdatePaused
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, service: web}
            exp_annotations:
              summary: The update of web is paused after a failure.

  - name: volumes
    interval: 1m
    input_series:
      - series: swarm_service_diverged_volume_copies{service="db"}
        values: 1x10
      - series: swarm_service_diverged_volume_copies{service="web"}
        values: 0x10
      - series: swarm_cluster_node_drain_blocked{node="a",node_id="1"}
        values: 1x10
      - series: swarm_cluster_node_drain_blocked{node="b",node_id="2"}
        values: 0x10
    alert_rule_test:
      - alertname: SwarmVolumeDiverged
        eval_time: 1m
        exp_alerts:
          - exp_labels: {severity: critical, service: db}
            exp_annotations:
              summary: Service db has left data behind in another copy of a volume.
      - alertname: SwarmDrainBlocked
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, node: a, node_id: "1"}
            exp_annotations:
              summary: The drain of a cannot move a volume.

  - name: managers
    interval: 1m
    input_series:
      - series: swarm_raft_term{hostname="a"}
        values: 1 1 1 2 3 4 5 5
      - series: swarm_node_manager_up{hostname="b"}
        values: 0x10
      - series: swarm_raft_member_reachable{node="a",node_id="x"}
        values: 1x10
      - series: swarm_raft_member_reachable{node="b",node_id="z"}
        values: 0x10
      - series: swarm_raft_transaction_latency_seconds_bucket{hostname="a",le="0.5"}
        values: 0+1x20
      - series: swarm_raft_transaction_latency_seconds_bucket{hostname="a",le="1"}
        values: 0+10x20
      - series: swarm_raft_transaction_latency_seconds_bucket{hostname="a",le="+Inf"}
        values: 0+10x20
    alert_rule_test:
      - alertname: SwarmFrequentElections
        eval_time: 5m
        exp_alerts: []
      - alertname: SwarmFrequentElections
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The managers have held more than three elections in 15 minutes.
      - alertname: SwarmManagerNotRunning
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, hostname: b}
            exp_annotations:
              summary: The manager on b is locked or does not answer.
      - alertname: SwarmManagerUnreachable
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, node: b, node_id: z}
            exp_annotations:
              summary: The leader cannot reach the manager on b.
      - alertname: SwarmManagerSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, hostname: a}
            exp_annotations:
              summary: Changes take the leader on a more than half a second.

  - name: a node that is down is not also an unreachable peer
    interval: 1m
    input_series:
      - series: swarm_cluster_node_ready{node="b",node_id="x"}
        values: 1x10
      - series: swarm_cluster_node_ready{node="c",node_id="z"}
        values: 0x10
      - series: swarm_overlay_peer_path{hostname="a",peer="b",peer_id="x",path="unreachable"}
        values: 1x10
      - series: swarm_overlay_peer_path{hostname="a",peer="c",peer_id="z",path="unreachable"}
        values: 1x10
      - series: up{job="swarm",hostname="c"}
        values: 0x10
    alert_rule_test:
      - alertname: SwarmNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, node: c, node_id: z}
            exp_annotations:
              summary: Node c is not ready.
      - alertname: SwarmNodeNotScraped
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: swarm, hostname: c}
            exp_annotations:
              summary: Prometheus cannot scrape c.
      - alertname: SwarmOverlayPeerUnreachable
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, hostname: a, peer: b, peer_id: x, path: unreachable}
            exp_annotations:
              summary: Overlay packets from a do not reach b.

  - name: problems, certificates and memory
    interval: 1m
    input_series:
      - series: swarm_cluster_node_problem{node="a",node_id="x",kind="disk-full"}
        values: 1x15
      - series: swarm_node_certificate_lifetime_seconds{hostname="a"}
        values: 3600x15
      - series: swarm_node_certificate_remaining_seconds{hostname="a"}
        values: 600-60x15
      - series: swarm_container_memory_working_set_bytes{name="full"}
        values: 95x15
      - series: swarm_container_memory_limit_bytes{name="full"}
        values: 100x15
      - series: swarm_container_memory_working_set_bytes{name="unlimited"}
        values: 95x15
    alert_rule_test:
      - alertname: SwarmNodeProblem
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, node: a, node_id: x, kind: disk-full}
            exp_annotations:
              summary: Node a has the problem disk-full.
      - alertname: SwarmCertificateNotRenewed
        eval_time: 4m
        exp_alerts: []
      - alertname: SwarmCertificateNotRenewed
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, hostname: a}
            exp_annotations:
              summary: The certificate of a has less than a tenth of its lifetime left.
      - alertname: SwarmContainerNearMemoryLimit
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, name: full}
            exp_annotations:
              summary: Container full uses more than 90% of its memory limit.

  - name: certificates of the remote API
    interval: 1m
    input_series:
      # valid for a year; 30 days are left after 10 minutes
      - series: swarm_api_certificate_lifetime_seconds{hostname="a",option="tlscert"}
        values: 31536000x20
      - series: swarm_api_certificate_remaining_seconds{hostname="a",option="tlscert"}
        values: 2592600-60x20
      # valid for ten years, with 200 days left
      - series: swarm_api_certificate_lifetime_seconds{hostname="a",option="tlscacert"}
        values: 315360000x20
      - series: swarm_api_certificate_remaining_seconds{hostname="a",option="tlscacert"}
        values: 17280000-60x20
      # valid for a day, with 8 hours left
      - series: swarm_api_certificate_lifetime_seconds{hostname="b",option="tlscert"}
        values: 86400x20
      - series: swarm_api_certificate_remaining_seconds{hostname="b",option="tlscert"}
        values: 28800-60x20
      # expired
      - series: swarm_api_certificate_lifetime_seconds{hostname="b",option="tlscacert-read-only"}
        values: 31536000x20
      - series: swarm_api_certificate_remaining_seconds{hostname="b",option="tlscacert-read-only"}
        values: -60-60x20
    alert_rule_test:
      - alertname: SwarmAPICertificateExpiring
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, hostname: b, option: tlscacert-read-only}
            exp_annotations:
              summary: A certificate in tlscacert-read-only on b expires soon or has expired.
      - alertname: SwarmAPICertificateExpiring
        eval_time: 17m
        exp_alerts:
          - exp_labels: {severity: warning, hostname: a, option: tlscert}
            exp_annotations:
              summary: A certificate in tlscert on a expires soon or has expired.
          - exp_labels: {severity: warning, hostname: b, option: tlscacert-read-only}
            exp_annotations:
              summary: A certificate in tlscacert-read-only on b expires soon or has expired.

  - interval: 1m
    input_series:
      - series: swarm_certificate_problem{name="a.test"}
        values: 1x10
      - series: swarm_certificate_problem{name="b.test"}
        values: 0x10
    alert_rule_test:
      - alertname: SwarmRouteCertificateFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, name: a.test}
            exp_annotations:
              summary: The TLS certificate of a.test needs attention. See "swarm cert ls".
