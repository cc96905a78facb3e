swarm_library(agent_problem USES swarm_base swarm_log swarm_proto)
