swarm_test(test_cli_status SOURCES test_status.c USES cli_status)
