swarm_test(test_preflight SOURCES test_preflight.c USES agent_preflight)
