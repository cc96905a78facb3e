swarm_library(agent_registry_helper EXCLUDE main.c
              USES agent_unpack_frame swarm_rules swarm_json swarm_crypto swarm_io swarm_base PkgConfig::JANSSON
                   PkgConfig::CURL PkgConfig::DEFLATE swarm_confine Threads::Threads)
swarm_program(swarm-registry SOURCES main.c USES agent_registry_helper)
