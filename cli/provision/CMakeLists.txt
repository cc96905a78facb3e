swarm_library(cli_provision USES cli_client cli_render cli_spec swarm_crypto swarm_io swarm_rules)
swarm_embed(cli_provision install_script deploy/install)
