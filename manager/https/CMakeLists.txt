swarm_library(manager_https
    USES swarm_base swarm_log swarm_io swarm_rpc swarm_proto manager_view manager_leader manager_https_policy)
