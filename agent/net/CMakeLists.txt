swarm_library(agent_net SUBDIRS kernel listeners model netlink nft replication routing
              USES swarm_base swarm_log swarm_io swarm_proto swarm_rules agent_netd_client agent_problem
                   PkgConfig::UV PkgConfig::NL)
