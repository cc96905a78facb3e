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

  - name: a problem is one alert across a change of the leader
    interval: 1m
    input_series:
      - series: swarm_problem{kind="crash-loop",severity="error",object="service",name="web",id="x",hostname="a"}
        values: 1 1 1 stale
      - series: swarm_problem{kind="crash-loop",severity="error",object="service",name="web",id="x",hostname="b"}
        values: _ _ _ 1 1 stale
      - series: swarm_problem{kind="disk-filling",severity="warning",object="node",name="c",id="z",hostname="b"}
        values: _ _ _ 1x5
    alert_rule_test:
      - alertname: SwarmError
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, kind: crash-loop, object: service, name: web, id: x}
            exp_annotations:
              summary: 'service web: crash-loop. See "swarm status".'
      - alertname: SwarmError
        eval_time: 6m
        exp_alerts: []
      - alertname: SwarmWarning
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, kind: disk-filling, object: node, name: c, id: z}
            exp_annotations:
              summary: 'node c: disk-filling. See "swarm status".'

  - name: managers
    interval: 1m
    input_series:
      - series: swarm_raft_term{hostname="a"}
        values: 1 1 1 2 3 4 5 5
      - series: swarm_node_manager_up{hostname="b"}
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
      - alertname: SwarmManagerSlow
        eval_time: 15m
        exp_alerts:
          - exp_labels: {severity: warning, hostname: a}
            exp_annotations:
              summary: Changes take the leader on a more than half a second.

  - name: a node that cannot be scraped
    interval: 1m
    input_series:
      - series: up{job="swarm",hostname="c"}
        values: 0x10
    alert_rule_test:
      - alertname: SwarmNodeNotScraped
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: swarm, hostname: c}
            exp_annotations:
              summary: Prometheus cannot scrape c.

  - name: certificates and memory
    interval: 1m
    input_series:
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
