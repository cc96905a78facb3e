# The part that swarmd links.
add_library(agent_socket STATIC holder.c)
target_compile_options(agent_socket PRIVATE -Wconversion ${SWARM_MODULE_OPTIONS})
target_include_directories(agent_socket PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(agent_socket PUBLIC swarm_io swarm_log swarm_base)

swarm_program(swarm-socket SOURCES main.c USES swarm_conf swarm_io swarm_base swarm_confine)
