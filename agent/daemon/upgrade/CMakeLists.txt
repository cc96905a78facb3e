swarm_library(agent_upgrade USES agent_container agent_sandbox agent_socket agent_worker swarm_rules swarm_io swarm_log
    swarm_proto swarm_base PkgConfig::SQLITE)
