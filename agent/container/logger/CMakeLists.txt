swarm_library(agent_logger EXCLUDE main.c
              USES agent_sandbox_core swarm_confine swarm_rules swarm_log swarm_io swarm_proto swarm_base PkgConfig::ZLIB)
# headers only: libcurl is loaded on demand, see link.c
target_include_directories(agent_logger SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})
swarm_program(swarm-logger SOURCES main.c USES agent_logger)
