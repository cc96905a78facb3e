swarm_library(agent_netd_packet USES swarm_base swarm_crypto m)
