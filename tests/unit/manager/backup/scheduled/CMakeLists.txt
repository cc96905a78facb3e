swarm_test(test_snapshot_policy SOURCES test_snapshot_policy.c USES manager_snapshot_policy manager_problems sim_model)
swarm_test(test_snapshot_sources SOURCES test_snapshot_sources.c ../../volume/fixture.c
           USES sim_model manager_api manager_dispatcher manager_volume_move manager_volume_use PkgConfig::JANSSON)
