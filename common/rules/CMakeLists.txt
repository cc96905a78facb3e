swarm_library(swarm_rules SUBDIRS calendar https node service settings tls USES swarm_base)
