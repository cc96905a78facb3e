swarm_library(cli_project USES cli_compose cli_spec)
