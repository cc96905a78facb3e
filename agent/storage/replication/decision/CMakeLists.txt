# Pure: no libuv, sockets, clock or files.
swarm_library(agent_replication_decision USES swarm_base swarm_proto)
