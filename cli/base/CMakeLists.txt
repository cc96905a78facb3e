swarm_library(cli_base USES swarm_base swarm_tar PkgConfig::JANSSON m)
