swarm_library(cli_base USES swarm_base PkgConfig::JANSSON m)
