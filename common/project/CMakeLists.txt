swarm_library(swarm_project USES swarm_base swarm_rules swarm_proto PkgConfig::ZLIB)
