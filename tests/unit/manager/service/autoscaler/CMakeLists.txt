swarm_test(test_autoscaler SOURCES test_autoscaler.c USES sim_model manager_autoscaler)
