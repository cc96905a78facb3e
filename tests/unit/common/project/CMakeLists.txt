swarm_test(test_project_chunks SOURCES test_chunks.c USES swarm_project)
