swarm_library(cli_doctor USES cli_base)
