swarm_test(test_chmod SOURCES test_chmod.c USES agent_unpack_frame)
swarm_test(test_tarpath SOURCES test_tarpath.c USES agent_unpack)
swarm_test(test_unpack_confine SOURCES test_confine.c USES agent_unpack)
swarm_test_in_release(test_unpack_confine)
