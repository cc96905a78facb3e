swarm_test(test_cluster_restore SOURCES test_cluster_restore.c ../../volume/fixture.c
           USES sim_model manager_restore manager_snapshot_policy manager_volume_move manager_volume_use)
