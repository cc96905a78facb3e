swarm_library(agent_image SUBDIRS gc peer pull push
              USES swarm_dockerfile agent_event agent_unpack_frame swarm_rpc swarm_json swarm_proto swarm_crypto swarm_io swarm_log swarm_rules swarm_base
              PkgConfig::UV PkgConfig::JANSSON)
