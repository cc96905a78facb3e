swarm_library(agent_adapters
              USES agent_address agent_container agent_disk agent_https_health agent_image agent_member agent_mounts agent_move
                   agent_problem agent_proxy agent_registry agent_sandbox agent_session agent_volume agent_worker swarm_rules swarm_rpc swarm_io swarm_log
                   swarm_proto swarm_base PkgConfig::JANSSON PkgConfig::UV)
