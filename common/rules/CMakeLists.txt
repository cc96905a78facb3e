swarm_library(swarm_rules SUBDIRS calendar https node service settings tls NODE_ONLY signal_name.c USES swarm_base)
