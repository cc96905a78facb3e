swarm_test(test_constraint SOURCES test_constraint.c USES manager_scheduler)
swarm_test(test_scheduler SOURCES test_scheduler.c USES sim_model)
swarm_test(test_volume_affinity SOURCES test_volume_affinity.c USES sim_model)
swarm_test(test_node_problems SOURCES test_node_problems.c USES sim_model)
