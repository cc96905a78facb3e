swarm_library(agent_move USES agent_volume agent_volume_copy swarm_rpc swarm_io swarm_log swarm_proto swarm_base PkgConfig::UV)
