swarm_library(manager_ca USES swarm_base swarm_log swarm_proto swarm_crypto swarm_rpc manager_view
    manager_leader manager_machine)
