swarm_library(manager_daemon
    USES manager_acme manager_alerts manager_api manager_ca manager_consensus manager_control manager_dispatcher manager_https manager_keys manager_leader manager_snapshot
         manager_metrics manager_migrate manager_address manager_restore
         manager_stack manager_store manager_view manager_visualizer manager_volume manager_volume_move swarm_conf swarm_http swarm_rpc swarm_tunnel swarm_crypto swarm_io
         swarm_log swarm_proto swarm_base swarm_version PkgConfig::UV swarm_confine)
