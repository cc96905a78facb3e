swarm_test(test_agent_move SOURCES test_move.c USES agent_move test_arbitrary)
