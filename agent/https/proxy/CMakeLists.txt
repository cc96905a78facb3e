add_subdirectory(model)

swarm_library(agent_proxy USES agent_proxy_model agent_net agent_sandbox agent_problem swarm_rpc swarm_crypto swarm_io swarm_log
    swarm_rules swarm_proto swarm_base)
