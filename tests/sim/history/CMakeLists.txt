add_library(sim_history STATIC history.c)
target_link_libraries(sim_history PUBLIC swarm_base)

add_executable(check_history check_history.c)
target_link_libraries(check_history PRIVATE sim_history)
set_target_properties(check_history PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)

swarm_test(test_history SOURCES test_history.c USES sim_history)
