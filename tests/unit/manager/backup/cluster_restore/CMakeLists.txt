swarm_test(test_cluster_restore SOURCES test_cluster_restore.c ../../volume/fixture.c
           USES sim_model manager_restore manager_snapshot_policy manager_volume_move manager_volume_use)
swarm_test(test_restore_mounts SOURCES test_restore_mounts.c ../../volume/fixture.c
           USES sim_model manager_restore manager_volume_move manager_volume_use)
