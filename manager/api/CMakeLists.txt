swarm_library(manager_api SUBDIRS codec node read_only recovery service volume
    USES swarm_base swarm_rules swarm_log swarm_proto swarm_crypto swarm_io swarm_http swarm_json
    swarm_rpc swarm_tunnel manager_view manager_address manager_restore manager_acme manager_alerts manager_control manager_exclusive manager_ca manager_https_policy manager_certs manager_leader manager_volume_move manager_volume_replicator manager_problems manager_why PkgConfig::JANSSON)
