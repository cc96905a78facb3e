swarm_test(test_cdi SOURCES test_cdi.c USES agent_cdi)
