add_subdirectory(helper)

# The part in swarmd, which sends requests to swarm-registry.
swarm_library(agent_registry USES agent_image agent_unpack_frame swarm_json swarm_crypto swarm_io swarm_base
              PkgConfig::JANSSON PkgConfig::UV)
