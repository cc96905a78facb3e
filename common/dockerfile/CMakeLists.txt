# Pure: no libuv, sockets, clock or files.
swarm_library(swarm_dockerfile USES swarm_base PkgConfig::JANSSON)
