swarm_library(cli_project USES cli_client cli_stackfile)
