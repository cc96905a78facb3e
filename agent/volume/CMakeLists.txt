swarm_library(agent_volume SUBDIRS plugin
              USES agent_volume_copy agent_event agent_plugin swarm_crypto swarm_json swarm_rules swarm_base swarm_log swarm_proto swarm_io PkgConfig::UV)
add_subdirectory(copy)
