swarm_library(swarm_snapshot USES swarm_base swarm_json swarm_proto PkgConfig::JANSSON)
