swarm_library(agent_acme_helper EXCLUDE main.c network.c
              USES swarm_json_member swarm_rules swarm_proto swarm_base PkgConfig::JANSSON PkgConfig::CURL PkgConfig::OPENSSL resolv)
swarm_program(swarm-acme SOURCES main.c network.c USES agent_acme_helper agent_registry_helper swarm_confine)
