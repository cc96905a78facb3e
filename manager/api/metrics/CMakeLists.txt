swarm_library(manager_metrics USES swarm_base swarm_rules swarm_metrics swarm_io swarm_http swarm_proto manager_view
    manager_consensus manager_leader manager_api manager_problems manager_snapshot_policy PkgConfig::JANSSON)
