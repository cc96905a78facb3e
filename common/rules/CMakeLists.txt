swarm_library(swarm_rules SUBDIRS calendar https service settings tls USES swarm_base)
