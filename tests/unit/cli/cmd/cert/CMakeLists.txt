swarm_test(test_cli_eab SOURCES test_eab.c USES cli_cmd)
