swarm_library(swarm_json USES swarm_base swarm_rules swarm_proto PkgConfig::JANSSON)
