swarm_library(manager_snapshot USES swarm_base swarm_log swarm_io swarm_rpc swarm_proto swarm_snapshot manager_view manager_leader
    manager_snapshot_policy manager_volume_restore PkgConfig::JANSSON)
