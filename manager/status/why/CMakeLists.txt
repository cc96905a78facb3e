swarm_library(manager_why USES swarm_base swarm_rules swarm_io swarm_http swarm_json swarm_proto manager_view manager_autoscaler
    manager_orchestrator manager_problems manager_scheduler PkgConfig::JANSSON)
