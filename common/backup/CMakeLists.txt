swarm_library(swarm_snapshot USES swarm_base PkgConfig::JANSSON)
