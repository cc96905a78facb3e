swarm_library(manager_store USES swarm_base swarm_log swarm_proto manager_view PkgConfig::SQLITE)
