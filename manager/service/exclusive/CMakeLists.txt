# Pure: no libuv, sockets, clock or files.
swarm_library(manager_exclusive USES swarm_base swarm_rules swarm_proto swarm_version manager_view manager_volume)
