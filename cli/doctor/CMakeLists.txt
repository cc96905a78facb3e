swarm_library(cli_doctor USES swarm_rules cli_base)

# The script runs in every build, because any source file may have a new message.
set(words ${CMAKE_CURRENT_BINARY_DIR}/redact_words.c)
add_custom_target(redact_words BYPRODUCTS ${words} VERBATIM
                  COMMAND sh ${CMAKE_CURRENT_SOURCE_DIR}/list-words ${CMAKE_SOURCE_DIR} ${words})
add_dependencies(cli_doctor redact_words)
target_sources(cli_doctor PRIVATE ${words})
