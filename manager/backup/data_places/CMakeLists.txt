# Pure: no libuv, sockets, clock or files.
swarm_library(manager_data_places USES swarm_base swarm_rules swarm_template swarm_proto manager_view manager_volume manager_snapshot_policy)
