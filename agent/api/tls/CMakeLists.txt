# The part that swarmd links: the address parser and the supervisor of swarm-tls.
add_library(agent_tls STATIC address.c expiry.c supervisor.c)
target_compile_options(agent_tls PRIVATE -Wconversion ${SWARM_MODULE_OPTIONS})
target_include_directories(agent_tls PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(agent_tls PUBLIC agent_problem swarm_io swarm_log swarm_base PkgConfig::UV)

swarm_program(swarm-tls SOURCES main.c conn.c relay.c files.c request.c confine.c
              USES swarm_conf swarm_io swarm_log swarm_rules swarm_base PkgConfig::UV PkgConfig::OPENSSL swarm_confine)
