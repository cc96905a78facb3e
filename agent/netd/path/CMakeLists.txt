swarm_library(agent_netd_path USES swarm_base)
