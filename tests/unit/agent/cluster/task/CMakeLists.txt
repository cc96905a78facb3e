swarm_test(test_task SOURCES test_task.c USES agent_task)
