swarm_library(swarm_yaml USES swarm_base PkgConfig::YAML)
