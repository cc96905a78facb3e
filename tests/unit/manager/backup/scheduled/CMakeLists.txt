swarm_test(test_backup_policy SOURCES test_backup_policy.c USES manager_snapshot_policy manager_problems sim_model)
swarm_test(test_backup_sources SOURCES test_backup_sources.c ../../volume/fixture.c
           USES sim_model manager_api manager_dispatcher manager_volume_move manager_volume_use PkgConfig::JANSSON)
