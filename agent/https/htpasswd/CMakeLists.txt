swarm_library(agent_htpasswd EXCLUDE main.c arc4random.c
              USES swarm_rules swarm_io swarm_base PkgConfig::CRYPT PkgConfig::NETTLE PkgConfig::UV)
swarm_program(swarm-htpasswd SOURCES main.c arc4random.c USES agent_htpasswd swarm_confine)
