swarm_library(cli_spec USES cli_base swarm_rules)
