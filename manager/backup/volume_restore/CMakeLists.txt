# Pure: no libuv, sockets, clock or files.
swarm_library(manager_volume_restore
    USES swarm_base swarm_rules swarm_proto swarm_snapshot manager_view manager_scheduler manager_volume manager_volume_use PkgConfig::JANSSON)
