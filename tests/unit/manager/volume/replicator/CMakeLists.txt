swarm_test(test_replicator SOURCES test_replicator.c fixture.c world.c
           USES sim_model sim_drbd manager_volume_replicator manager_volume_restore manager_control manager_problems manager_visualizer)
swarm_test(test_replicator_random SOURCES test_replicator_random.c fixture.c world.c
           USES sim_model sim_drbd manager_volume_replicator)
swarm_test(test_replicator_reports SOURCES test_replicator_reports.c fixture.c world.c
           USES sim_model sim_drbd manager_volume_replicator)
swarm_test(test_replicator_conversion SOURCES test_replicator_conversion.c fixture.c world.c
           USES sim_model sim_drbd manager_volume_replicator manager_control manager_problems)
swarm_test(test_replicator_policy SOURCES test_replicator_policy.c fixture.c world.c
           USES sim_model sim_drbd manager_volume_replicator manager_control)
swarm_test(test_replicator_health SOURCES test_replicator_health.c fixture.c world.c
           USES sim_model sim_drbd manager_volume_replicator)
