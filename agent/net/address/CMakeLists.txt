swarm_library(agent_address USES agent_hook agent_net swarm_rules swarm_io swarm_log swarm_proto swarm_base PkgConfig::NL)
