swarm_library(agent_snapshot_helper EXCLUDE main.c SUBDIRS files repository
              USES agent_unpack_frame swarm_pax swarm_snapshot swarm_confine swarm_crypto swarm_rules swarm_io swarm_base PkgConfig::CURL PkgConfig::JANSSON)
swarm_program(swarm-snapshot SOURCES main.c USES agent_snapshot_helper)
