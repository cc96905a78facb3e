swarm_library(cli_client USES cli_spec cli_render swarm_io swarm_rules PkgConfig::CURL PkgConfig::OPENSSL)
