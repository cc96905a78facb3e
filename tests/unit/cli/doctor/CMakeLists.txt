swarm_test(test_cli_doctor SOURCES test_doctor.c USES cli_doctor)
