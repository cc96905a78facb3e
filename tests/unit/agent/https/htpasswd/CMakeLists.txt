swarm_test(test_htpasswd SOURCES test_htpasswd.c USES agent_htpasswd)
