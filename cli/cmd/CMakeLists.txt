swarm_library(cli_cmd USES cli_client cli_render cli_compose cli_project cli_solve cli_spec swarm_version)
