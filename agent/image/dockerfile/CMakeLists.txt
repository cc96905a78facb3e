# Pure: no libuv, sockets, clock or files.
swarm_library(agent_dockerfile USES swarm_base PkgConfig::JANSSON)
