swarm_library(agent_daemon
              USES agent_acme agent_adapters agent_address agent_api agent_audit agent_build agent_buildkit agent_container agent_disk
                   agent_dockerd agent_event agent_https_health agent_image agent_member agent_metrics agent_mounts agent_net agent_netd_client agent_plugin
                   agent_plugin_managed agent_registry agent_replication agent_sandbox agent_session agent_socket agent_software agent_tls
                   agent_upgrade agent_volume agent_worker swarm_conf swarm_rules swarm_json swarm_http swarm_rpc swarm_crypto swarm_io swarm_log
                   swarm_proto swarm_base swarm_version PkgConfig::JANSSON PkgConfig::UV)
