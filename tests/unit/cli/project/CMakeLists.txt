swarm_test(test_cli_project_plan SOURCES test_plan.c USES cli_project)
swarm_test(test_cli_project_archive SOURCES test_archive.c USES cli_project swarm_io)
