swarm_library(agent_netd_dns USES swarm_base swarm_proto)
