# The first two rules cover everything that the cluster knows to be wrong: see "swarm status". They leave out the label
# "instance", so that an alert continues when another manager becomes the leader. The others need a view from outside, or
# a trend.
groups:
  - name: swarm
    rules:
      - alert: SwarmError
        expr: max by (kind, object, name, id, stack) (swarm_problem{severity="error"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.object }} {{ $labels.name }}: {{ $labels.kind }}. See "swarm status".'

      - alert: SwarmWarning
        expr: max by (kind, object, name, id, stack) (swarm_problem{severity="warning"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.object }} {{ $labels.name }}: {{ $labels.kind }}. See "swarm status".'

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

      - alert: SwarmManagerSlow
        expr: histogram_quantile(0.9, rate(swarm_raft_transaction_latency_seconds_bucket[5m])) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Changes take the leader on {{ $labels.hostname }} more than half a second.

      - alert: SwarmNodeNotScraped
        expr: up{job="swarm"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Prometheus cannot scrape {{ $labels.hostname }}.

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

      - alert: SwarmContainerNearMemoryLimit
        expr: swarm_container_memory_working_set_bytes / swarm_container_memory_limit_bytes > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Container {{ $labels.name }} uses more than 90% of its memory limit.
