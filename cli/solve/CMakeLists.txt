swarm_library(cli_solve USES cli_client cli_render cli_spec swarm_grpc swarm_rules swarm_proto PkgConfig::UV)
