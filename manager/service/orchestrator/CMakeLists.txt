# Pure: no libuv, sockets, clock or files.
swarm_library(manager_orchestrator USES swarm_base swarm_rules swarm_project swarm_proto manager_view manager_autoscaler manager_scheduler)
