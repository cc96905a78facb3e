swarm_test(test_exclusive SOURCES test_exclusive.c USES sim_model manager_exclusive)
