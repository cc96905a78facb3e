swarm_library(swarm_http USES swarm_base swarm_log swarm_io PkgConfig::UV PkgConfig::MHD PkgConfig::JANSSON)
