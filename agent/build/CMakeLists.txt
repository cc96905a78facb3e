swarm_library(agent_build SUBDIRS copy
              USES swarm_dockerfile agent_container agent_registry agent_image agent_sandbox agent_unpack_frame swarm_proto
              swarm_rules swarm_crypto swarm_io swarm_log swarm_base PkgConfig::JANSSON PkgConfig::UV)
