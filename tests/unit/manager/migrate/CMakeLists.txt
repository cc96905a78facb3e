swarm_test(test_migrate SOURCES test_migrate.c ../volume/fixture.c USES sim_model manager_migrate manager_volume_move manager_volume_use)
