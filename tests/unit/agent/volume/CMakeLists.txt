swarm_test(test_volume SOURCES test_volume.c USES agent_volume)
swarm_test(test_volume_copy SOURCES test_copy.c USES agent_volume_copy)
