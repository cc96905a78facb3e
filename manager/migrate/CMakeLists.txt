# Pure: no libuv, sockets, clock or files.
swarm_library(manager_migrate USES swarm_base swarm_rules swarm_proto manager_view manager_volume manager_machine manager_dispatcher)
