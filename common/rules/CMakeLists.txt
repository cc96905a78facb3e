swarm_library(swarm_rules SUBDIRS calendar service settings tls USES swarm_base)
