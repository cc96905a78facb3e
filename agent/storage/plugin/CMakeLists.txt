swarm_library(agent_plugin_managed
              USES agent_plugin agent_worker agent_registry agent_image agent_event agent_sandbox swarm_json swarm_rules swarm_io
              swarm_log swarm_base PkgConfig::JANSSON)
