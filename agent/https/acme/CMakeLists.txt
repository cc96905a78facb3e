add_subdirectory(helper)

# The part in swarmd, which starts swarm-acme and the DNS hooks.
swarm_library(agent_acme USES agent_hook swarm_rpc swarm_io swarm_rules swarm_proto swarm_base)
