swarm_test(test_stack_verdict SOURCES test_verdict.c USES manager_stack)
swarm_test(test_stack_route_check SOURCES test_route_check.c USES manager_stack sim_model)
