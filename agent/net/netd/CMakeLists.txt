add_subdirectory(packet)
add_subdirectory(path)
add_subdirectory(dns)

# What swarmd uses of this folder: the other end of the control socket, and openers.
add_library(agent_netd_client STATIC netd_client.c netd_open.c netd_pipe.c)
target_compile_options(agent_netd_client PRIVATE -Wconversion)
target_include_directories(agent_netd_client PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(agent_netd_client PUBLIC swarm_base swarm_io swarm_crypto swarm_proto
                      PkgConfig::UV)

swarm_library(agent_netd EXCLUDE main.c netd_client.c netd_open.c netd_pipe.c
              USES agent_netd_client agent_netd_packet agent_netd_path agent_netd_dns swarm_base
                   swarm_log swarm_io swarm_crypto swarm_proto PkgConfig::UV swarm_confine
                   Threads::Threads)
swarm_program(swarm-netd SOURCES main.c USES agent_netd swarm_conf)
swarm_printed(swarm-netd.8 man/man8 swarm-netd --help=man)
