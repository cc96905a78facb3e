swarm_library(manager_stack
    USES swarm_base swarm_rules swarm_proto swarm_crypto swarm_json swarm_project manager_view manager_volume manager_scheduler
    manager_data_check manager_stack_claims manager_volume_replicator manager_https_policy manager_problems manager_why PkgConfig::JANSSON)
