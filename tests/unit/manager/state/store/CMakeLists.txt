swarm_test(test_store SOURCES test_store.c USES manager_store)
swarm_test(test_patch SOURCES test_patch.c USES manager_leader manager_store test_lib)
swarm_test(test_many_tasks SOURCES test_many_tasks.c USES manager_store test_lib)
