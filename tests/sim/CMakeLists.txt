# The model cluster: view, control loops, clock. Unit tests of the loops use it too.
add_library(sim_model STATIC model.c model_reboot.c build.c)
target_include_directories(sim_model PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(sim_model PUBLIC manager_orchestrator manager_scheduler manager_allocator
                      manager_view swarm_proto swarm_base)

# The invariants, which both simulators check.
add_library(sim_oracle STATIC oracle.c oracle_rest.c oracle_turn.c oracle_dependency.c oracle_placement.c
            oracle_rollout.c)
target_link_libraries(sim_oracle PUBLIC sim_model agent_task)

add_executable(sim_cluster sim_cluster.c world.c agent.c action.c action_placement.c action_rollout.c)
target_link_libraries(sim_cluster PRIVATE sim_oracle)
set_target_properties(sim_cluster PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
if(SWARM_SANITIZE)
    set(sim_seeds 5)
else()
    set(sim_seeds 50) # the layer "soak" of tests/run continues the series
endif()
add_test(NAME sim_cluster COMMAND sim_cluster --seed 1 --seeds ${sim_seeds} --steps 60)
set_tests_properties(sim_cluster PROPERTIES TIMEOUT 1200 LABELS sim COST 30) # CTest starts the tests with a COST first

find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND AND NOT SWARM_SANITIZE)
    add_test(NAME sim_homes COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/homes/check.py)
    set_tests_properties(sim_homes PROPERTIES TIMEOUT 1200 LABELS sim)
endif()

add_subdirectory(history)
add_subdirectory(recovery)
add_subdirectory(replication)
add_subdirectory(system)
add_dependencies(programs_and_simulators sim_cluster sim_system check_history)
