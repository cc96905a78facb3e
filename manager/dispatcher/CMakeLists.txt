swarm_library(manager_dispatcher SUBDIRS image table
              USES swarm_base swarm_log swarm_io swarm_proto swarm_rpc swarm_crypto swarm_rules swarm_template manager_view
    swarm_snapshot manager_ca manager_machine manager_leader manager_scheduler manager_volume_move PkgConfig::UV PkgConfig::JANSSON)
