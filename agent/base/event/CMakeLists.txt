swarm_library(agent_event USES swarm_json_member swarm_http swarm_io swarm_log swarm_base PkgConfig::JANSSON PkgConfig::UV)
