find_package(Threads REQUIRED)
swarm_library(cli_adopt USES cli_client cli_render cli_spec Threads::Threads)
