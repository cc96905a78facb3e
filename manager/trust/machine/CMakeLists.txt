# Pure: no libuv, sockets, clock or files.
swarm_library(manager_machine USES swarm_base swarm_proto manager_view manager_volume)
