swarm_library(agent_logger EXCLUDE main.c
              USES agent_sandbox_core swarm_confine swarm_rules swarm_log swarm_io swarm_proto swarm_base PkgConfig::ZLIB)
target_include_directories(agent_logger SYSTEM PRIVATE ${CURL_INCLUDE_DIRS}) # loaded when it is needed: tls.h
swarm_program(swarm-logger SOURCES main.c USES agent_logger)
