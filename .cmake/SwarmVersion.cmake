# swarm_version is the only object that depends on the Git commit. Every build checks it, which takes a few
# milliseconds, but the programs are relinked only if it has changed.
set(version_c ${CMAKE_BINARY_DIR}/version.c)
add_custom_target(swarm_version_text BYPRODUCTS ${version_c} VERBATIM COMMENT "Version of the commit"
                  COMMAND ${CMAKE_SOURCE_DIR}/.cmake/version -c ${version_c})
add_library(swarm_version STATIC ${version_c})
add_dependencies(swarm_version swarm_version_text)
