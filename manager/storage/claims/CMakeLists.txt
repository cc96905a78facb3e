# Pure: no libuv, sockets, clock or files.
swarm_library(manager_stack_claims USES swarm_base swarm_rules swarm_proto swarm_template manager_view manager_volume)
