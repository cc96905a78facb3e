# Pure: no libuv, sockets, clock or files.
swarm_library(manager_volume SUBDIRS host_name logs place prune replicated USES swarm_base swarm_rules swarm_template swarm_proto manager_view)
