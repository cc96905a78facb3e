# Pure: no libuv, sockets, clock or files.
swarm_library(manager_view SUBDIRS https job label network node resource stack update USES swarm_base swarm_rules swarm_project swarm_proto)
