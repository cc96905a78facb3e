swarm_library(swarm_rules SUBDIRS calendar filter https node service settings tls NODE_ONLY signal_name.c
              USES swarm_base PkgConfig::PCRE2)
