swarm_test(test_cli_provision SOURCES test_decisions.c USES cli_provision)
swarm_test(test_cli_provision_process SOURCES test_process.c USES cli_provision)
