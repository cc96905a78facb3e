swarm_library(agent_api SUBDIRS backup container create image network plugin read_only task volume
              USES agent_buildkit agent_build agent_member agent_mounts agent_session agent_worker agent_container agent_net agent_sandbox agent_registry
              agent_cdi agent_image agent_volume agent_volume_copy agent_project agent_plugin agent_plugin_managed agent_socket agent_diagnose agent_audit
              agent_event agent_hook agent_snapshot swarm_snapshot swarm_tar swarm_http swarm_tunnel swarm_json swarm_io swarm_log swarm_rules swarm_proto swarm_base PkgConfig::JANSSON)
