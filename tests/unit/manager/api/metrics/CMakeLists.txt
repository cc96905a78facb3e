swarm_test(test_manager_metrics SOURCES test_metrics.c USES sim_model manager_metrics)
