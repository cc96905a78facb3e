swarm_library(swarm_base NODE_ONLY loaded.c mount_api.c private.c process.c user_ns.c USES m PkgConfig::NETTLE)
