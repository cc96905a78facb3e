swarm_test(test_sealer SOURCES test_sealer.c USES manager_keys)
