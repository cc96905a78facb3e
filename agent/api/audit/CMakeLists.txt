swarm_library(agent_audit USES agent_container agent_sandbox swarm_http swarm_rules swarm_io swarm_log swarm_proto swarm_base
              PkgConfig::JANSSON PkgConfig::UV)
