swarm_test(test_txn SOURCES test_txn.c USES sim_model)
swarm_test(test_origin SOURCES test_origin.c USES sim_model)
swarm_test(test_refs SOURCES test_refs.c USES sim_model)
swarm_test(test_level SOURCES test_level.c USES sim_model)
