swarm_test(test_hook SOURCES test_hook.c USES agent_hook)
