swarm_library(swarm_rules SUBDIRS calendar service settings USES swarm_base)
