swarm_library(cli_buildkit USES cli_client cli_render cli_spec swarm_crypto swarm_grpc swarm_project swarm_rules swarm_proto PkgConfig::UV)
