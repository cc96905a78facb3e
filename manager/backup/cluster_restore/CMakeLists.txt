# Pure: no libuv, sockets, clock or files.
swarm_library(manager_restore USES swarm_base swarm_rules swarm_template swarm_proto manager_view manager_address manager_scheduler
    manager_volume manager_data_places)
