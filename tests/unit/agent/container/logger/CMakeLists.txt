swarm_test(test_logger_format SOURCES test_format.c USES agent_logger)
swarm_test(test_logger_source SOURCES test_source.c USES agent_logger)
