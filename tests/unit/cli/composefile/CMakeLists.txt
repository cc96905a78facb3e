swarm_test(test_cli_project SOURCES test_project.c USES cli_composefile)
