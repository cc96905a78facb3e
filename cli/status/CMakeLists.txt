swarm_library(cli_status USES swarm_rules cli_base cli_render)
