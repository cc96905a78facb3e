swarm_library(agent_diagnose USES agent_net agent_problem swarm_io swarm_proto swarm_base PkgConfig::JANSSON PkgConfig::UV)
