swarm_test(test_proxy_plan SOURCES test_plan.c USES agent_proxy_model)
swarm_test(test_proxy_problems SOURCES test_problems.c USES agent_proxy)

# For tests/integration/test_haproxy.py.
add_executable(proxy_driver driver.c)
target_link_libraries(proxy_driver PRIVATE agent_proxy)
set_target_properties(proxy_driver PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
add_dependencies(programs_and_simulators proxy_driver)
