add_subdirectory(decision)
swarm_library(agent_replication SUBDIRS drbd watch
              USES agent_replication_decision agent_container agent_net agent_problem agent_sandbox agent_software agent_volume
                   swarm_base swarm_crypto swarm_io swarm_log swarm_proto swarm_rules PkgConfig::UV)
