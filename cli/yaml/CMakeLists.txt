swarm_library(cli_yaml USES cli_base cli_spec swarm_yaml)
