swarm_test(test_event SOURCES test_event.c USES agent_event test_lib)
swarm_test(test_event_filter SOURCES test_filter.c USES agent_event)
swarm_test(test_event_swarm SOURCES test_swarm.c USES agent_event)
