swarm_library(agent_software USES swarm_io swarm_log swarm_proto swarm_base)
