swarm_library(swarm_pax USES swarm_base)
