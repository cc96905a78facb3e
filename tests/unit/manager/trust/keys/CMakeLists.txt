swarm_test(test_sealer SOURCES test_sealer.c USES manager_keys)
swarm_test(test_keyring SOURCES test_keyring.c USES manager_keys)
