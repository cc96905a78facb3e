swarm_test(test_cli_doctor SOURCES test_doctor.c USES cli_doctor)
swarm_test(test_cli_fault_report SOURCES test_fault_report.c USES cli_doctor)
