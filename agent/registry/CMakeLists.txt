# What swarmd uses of this folder: orders to the program.
add_library(agent_registry STATIC ask.c bring.c describe.c fetch.c remote.c run.c setup.c)
target_compile_options(agent_registry PRIVATE -Wconversion)
target_include_directories(agent_registry PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(agent_registry PUBLIC agent_image agent_unpack_frame swarm_json swarm_crypto swarm_io swarm_base
                      PkgConfig::JANSSON PkgConfig::UV)

swarm_library(agent_registry_web EXCLUDE main.c ask.c bring.c describe.c fetch.c remote.c run.c setup.c
              USES agent_unpack_frame swarm_rules swarm_json swarm_crypto swarm_io swarm_base PkgConfig::JANSSON PkgConfig::CURL
                   PkgConfig::SECCOMP Threads::Threads)
swarm_program(swarm-registry SOURCES main.c USES agent_registry_web)
