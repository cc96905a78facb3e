swarm_library(agent_plugin USES swarm_base)
