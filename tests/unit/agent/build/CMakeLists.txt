swarm_test(test_journal SOURCES test_journal.c USES agent_build)
swarm_test(test_build_tree_copy SOURCES copy/test_tree_copy.c USES agent_build)
swarm_test(test_build_cancel SOURCES test_cancel.c USES agent_build)
swarm_test(test_build_records SOURCES test_records.c USES agent_build)
