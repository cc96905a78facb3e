swarm_library(agent_member SUBDIRS left USES agent_address agent_diagnose agent_event agent_https_health agent_problem agent_software agent_worker agent_mounts agent_session agent_image agent_volume agent_plugin agent_net agent_netd_client swarm_json
              swarm_rpc swarm_rules swarm_crypto swarm_io swarm_log swarm_proto swarm_base swarm_version PkgConfig::JANSSON PkgConfig::UV)
