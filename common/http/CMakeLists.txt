swarm_library(swarm_http USES swarm_base swarm_log swarm_io swarm_rules PkgConfig::UV PkgConfig::MHD PkgConfig::JANSSON)
