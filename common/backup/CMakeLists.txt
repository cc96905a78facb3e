swarm_library(swarm_snapshot USES swarm_base swarm_json_member PkgConfig::JANSSON)
