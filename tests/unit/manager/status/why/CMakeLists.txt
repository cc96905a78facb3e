swarm_test(test_why_report SOURCES test_report.c USES sim_model manager_why PkgConfig::JANSSON)
