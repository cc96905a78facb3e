swarm_test(test_dockerd_settings SOURCES test_settings.c USES agent_dockerd)
