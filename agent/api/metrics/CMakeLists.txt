swarm_library(agent_metrics USES agent_member agent_container agent_disk agent_net agent_proxy agent_event agent_sandbox agent_tls swarm_metrics
    swarm_rules swarm_http swarm_io swarm_log swarm_proto swarm_base swarm_version PkgConfig::UV)
