swarm_library(agent_session USES swarm_base swarm_log swarm_proto swarm_io swarm_crypto swarm_rpc
    swarm_rules PkgConfig::UV)
