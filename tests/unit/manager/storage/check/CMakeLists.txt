swarm_test(test_data_check SOURCES test_data_check.c ../../volume/fixture.c USES sim_model manager_data_check manager_volume_use)
swarm_test(test_copy_plan SOURCES test_copy_plan.c ../../volume/fixture.c USES sim_model manager_data_check manager_volume_use)
