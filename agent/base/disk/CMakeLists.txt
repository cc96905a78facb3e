swarm_library(agent_disk USES agent_problem swarm_io swarm_log swarm_proto swarm_base)
