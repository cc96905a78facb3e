swarm_test(test_pax SOURCES test_pax.c USES swarm_pax)
