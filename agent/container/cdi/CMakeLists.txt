swarm_library(agent_cdi USES agent_sandbox swarm_io swarm_yaml swarm_base PkgConfig::JANSSON)
