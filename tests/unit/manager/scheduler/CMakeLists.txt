swarm_test(test_constraint SOURCES test_constraint.c USES manager_scheduler)
swarm_test(test_scheduler SOURCES test_scheduler.c USES sim_model)
swarm_test(test_tie SOURCES test_tie.c USES sim_model)
