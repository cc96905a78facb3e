swarm_test(test_problem SOURCES test_problem.c USES agent_problem)
