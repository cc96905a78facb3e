swarm_test(test_audit SOURCES test_audit.c USES agent_audit)
