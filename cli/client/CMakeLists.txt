find_package(Threads REQUIRED)
swarm_library(cli_client SUBDIRS concurrent
              USES cli_spec cli_render swarm_io swarm_rules PkgConfig::CURL PkgConfig::OPENSSL Threads::Threads)
