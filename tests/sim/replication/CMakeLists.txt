add_library(sim_drbd STATIC drbd.c)
target_link_libraries(sim_drbd PUBLIC agent_replication_decision)

add_executable(check_replication check.c state.c)
target_link_libraries(check_replication PRIVATE sim_drbd manager_volume)
target_compile_options(check_replication PRIVATE -O2)
target_compile_options(sim_drbd PRIVATE -O2)
set_target_properties(check_replication PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
