swarm_library(cli_stackfile USES cli_yaml cli_spec swarm_rules)
