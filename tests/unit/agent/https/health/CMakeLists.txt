swarm_test(test_https_verdict SOURCES test_verdict.c USES agent_https_health)
