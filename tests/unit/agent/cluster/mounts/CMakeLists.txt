swarm_test(test_mount_probe SOURCES test_probe.c USES agent_mounts)
swarm_test(test_mount_places SOURCES test_places.c USES agent_mounts)
