swarm_library(agent_mounts USES agent_worker agent_volume swarm_rules swarm_crypto swarm_io swarm_log swarm_proto
              swarm_project swarm_base PkgConfig::UV)
