# Pure: no libuv, sockets, clock or files.
swarm_library(manager_volume_move USES swarm_base swarm_rules swarm_proto manager_view manager_scheduler)
