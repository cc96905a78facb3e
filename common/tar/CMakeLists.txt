swarm_library(swarm_tar USES swarm_base)
