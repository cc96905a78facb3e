swarm_library(cli_composefile USES cli_schema)
