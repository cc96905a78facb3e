# A target of its own, so that the helper programs can use it without protobuf.
add_library(swarm_json_member STATIC member.c)
target_compile_options(swarm_json_member PRIVATE -Wconversion ${SWARM_MODULE_OPTIONS})
target_link_libraries(swarm_json_member PUBLIC swarm_base PkgConfig::JANSSON)

swarm_library(swarm_json EXCLUDE member.c USES swarm_json_member swarm_base swarm_rules swarm_proto PkgConfig::JANSSON)
