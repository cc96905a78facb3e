swarm_test(test_cli_schema SOURCES test_schema.c USES cli_composefile cli_stackfile)
