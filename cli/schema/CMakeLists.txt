swarm_library(cli_schema USES cli_yaml cli_spec)
