# It uses helpers of the commands, which in turn call it.
swarm_library(cli_deploy SUBDIRS build check data mounts plan read select submit watch USES cli_cmd)
target_link_libraries(cli_cmd PUBLIC cli_deploy)
