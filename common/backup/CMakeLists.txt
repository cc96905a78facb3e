swarm_library(swarm_snapshot USES swarm_base swarm_json swarm_proto swarm_rules PkgConfig::JANSSON)
