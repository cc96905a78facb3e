swarm_library(agent_hook USES swarm_rules swarm_io swarm_base PkgConfig::UV)
