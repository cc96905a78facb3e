# Pure: no libuv, sockets, clock or files.
swarm_library(agent_proxy_model USES swarm_base swarm_rules swarm_metrics swarm_crypto swarm_proto)
