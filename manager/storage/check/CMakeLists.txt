# Pure: no libuv, sockets, clock or files.
swarm_library(manager_data_check USES swarm_base swarm_rules swarm_proto manager_view manager_volume manager_scheduler
    manager_volume_move manager_stack_claims swarm_template)
