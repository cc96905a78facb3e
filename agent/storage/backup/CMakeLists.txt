swarm_library(agent_snapshot USES swarm_snapshot swarm_io swarm_base PkgConfig::UV PkgConfig::JANSSON)
add_subdirectory(helper)
