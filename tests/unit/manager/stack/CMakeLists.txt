swarm_test(test_stack_verdict SOURCES test_verdict.c USES manager_stack)
