swarm_library(manager_alerts SUBDIRS policy
    USES swarm_base swarm_rules swarm_log swarm_io swarm_rpc swarm_proto manager_view manager_problems manager_leader PkgConfig::JANSSON)
