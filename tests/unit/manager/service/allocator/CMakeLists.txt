swarm_test(test_pool SOURCES test_pool.c USES manager_allocator)
swarm_test(test_allocator SOURCES test_allocator.c USES sim_model)
swarm_test(test_alloc_standalone SOURCES test_standalone.c USES sim_model)
swarm_test(test_ingress_growth SOURCES test_ingress_growth.c USES sim_model)
