swarm_library(agent_dockerd USES swarm_base PkgConfig::JANSSON)
