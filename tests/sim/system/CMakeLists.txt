# The simulator of the whole system. It defines the functions of libuv, libraft's disk and agent/container that it
# replaces; the others are redirected with --wrap.
file(GLOB sources CONFIGURE_DEPENDS *.c ${CMAKE_SOURCE_DIR}/agent/session/*.c)
add_executable(sim_system ${sources} ${CMAKE_SOURCE_DIR}/tests/unit/manager/consensus/memdisk.c
               ${CMAKE_SOURCE_DIR}/agent/member/join.c)
target_link_libraries(sim_system PRIVATE sim_oracle sim_history manager_daemon agent_worker swarm_version)
# The manager has a function of the same name, so agent/session is compiled again here.
target_compile_definitions(sim_system PRIVATE session_free=agent_session_free)
set_target_properties(sim_system PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS wrap.h)
file(READ wrap.h wrapped)
string(REGEX MATCHALL "[\n ]WRAP\\([_A-Za-z]+\\);" wrapped "${wrapped}")
list(FILTER wrapped INCLUDE REGEX WRAP)
list(TRANSFORM wrapped REPLACE ".*\\((.*)\\)" "-Wl,--wrap=\\1")
target_link_options(sim_system PRIVATE ${wrapped})
