# Only the leader exports the series of services and nodes. They are aggregated without "instance", so that an alert
# continues when another manager becomes the leader.
groups:
  - name: swarm
    rules:
      - alert: SwarmNoLeader
        expr: absent(swarm_manager_leader == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: No manager is the leader, so tasks are not scheduled or restarted.

      - alert: SwarmFrequentElections
        expr: max(changes(swarm_raft_term[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: The managers have held more than three elections in 15 minutes.

      - alert: SwarmManagerNotRunning
        expr: swarm_node_manager_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The manager on {{ $labels.hostname }} is locked or does not answer.

      - alert: SwarmManagerUnreachable
        expr: max by (node, node_id) (swarm_raft_member_reachable) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The leader cannot reach the manager on {{ $labels.node }}.

      - alert: SwarmManagerSlow
        expr: histogram_quantile(0.9, rate(swarm_raft_transaction_latency_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Changes take the leader on {{ $labels.hostname }} more than half a second.

      - alert: SwarmNodeDown
        expr: max by (node, node_id) (swarm_cluster_node_ready) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} is not ready.

      - alert: SwarmNodeNotScraped
        expr: up{job="swarm"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.hostname }}.

      - alert: SwarmNodeProblem
        expr: max by (node, node_id, kind) (swarm_cluster_node_problem)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.node }} has the problem {{ $labels.kind }}.

      - alert: SwarmCertificateNotRenewed
        expr: swarm_node_certificate_remaining_seconds / swarm_node_certificate_lifetime_seconds < 0.1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The certificate of {{ $labels.hostname }} has less than a tenth of its lifetime left.

      # The second condition keeps short-lived certificates that are renewed automatically from always firing.
      - alert: SwarmAPICertificateExpiring
        expr: >-
          swarm_api_certificate_remaining_seconds < 30 * 86400
          and swarm_api_certificate_remaining_seconds < swarm_api_certificate_lifetime_seconds / 10
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A certificate in {{ $labels.option }} on {{ $labels.hostname }} expires soon or has expired.

      - alert: SwarmOverlayPeerUnreachable
        expr: >-
          swarm_overlay_peer_path{path="unreachable"}
          and on (peer_id) label_replace(swarm_cluster_node_ready == 1, "peer_id", "$1", "node_id", "(.*)")
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Overlay packets from {{ $labels.hostname }} do not reach {{ $labels.peer }}.

      - alert: SwarmServiceDegraded
        expr: >-
          max by (service) (swarm_service_replicas_running) < max by (service) (swarm_service_replicas_desired)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Service {{ $labels.service }} runs fewer tasks than it should.

      - alert: SwarmServiceRestarting
        expr: sum by (service) (increase(swarm_service_restarts_total[15m])) > 3
        labels: {severity: warning}
        annotations:
          summary: Tasks of {{ $labels.service }} have restarted more than three times in 15 minutes.

      - alert: SwarmUpdatePaused
        expr: max by (service) (swarm_service_update_state{state=~"paused|rollback_paused"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The update of {{ $labels.service }} is paused after a failure.

      - alert: SwarmVolumeDiverged
        expr: max by (service) (swarm_service_diverged_volume_copies) > 0
        labels: {severity: critical}
        annotations:
          summary: Service {{ $labels.service }} has left data behind in another copy of a volume.

      - alert: SwarmRouteCertificateFailing
        expr: max by (name) (swarm_certificate_problem) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The TLS certificate of {{ $labels.name }} needs attention. See "swarm cert ls".

      - alert: SwarmDrainBlocked
        expr: max by (node, node_id) (swarm_cluster_node_drain_blocked) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The drain of {{ $labels.node }} cannot move a volume.

      - alert: SwarmContainerNearMemoryLimit
        expr: swarm_container_memory_working_set_bytes / swarm_container_memory_limit_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Container {{ $labels.name }} uses more than 90% of its memory limit.
