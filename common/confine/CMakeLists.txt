swarm_library(swarm_confine USES swarm_base PkgConfig::SECCOMP)
