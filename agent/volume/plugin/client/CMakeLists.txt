swarm_library(agent_plugin USES agent_problem swarm_http swarm_json swarm_rules swarm_io swarm_log swarm_base
              PkgConfig::JANSSON PkgConfig::UV)
