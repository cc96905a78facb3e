swarm_test(test_volume_move SOURCES test_volume_move.c world.c USES sim_model manager_volume_move)
