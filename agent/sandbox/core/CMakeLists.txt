# The part that swarm-shim links: it has no event loop. It copies files and logs, so it is optimized for speed.
set(SWARM_MODULE_OPTIONS)
swarm_library(agent_sandbox_core SUBDIRS log USES swarm_rules swarm_proto swarm_base m)
