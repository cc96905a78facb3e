# Pure: no libuv, sockets, clock or files.
swarm_library(agent_task USES swarm_base swarm_rules swarm_proto)
