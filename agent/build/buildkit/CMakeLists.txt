swarm_library(agent_buildkit SUBDIRS filesync
              USES agent_build swarm_dockerfile agent_image agent_sandbox agent_unpack_frame swarm_grpc swarm_crypto
                   swarm_http swarm_json swarm_io swarm_log swarm_project swarm_rules swarm_proto swarm_base swarm_version PkgConfig::JANSSON
                   PkgConfig::UV)
