swarm_test(test_pb SOURCES test_pb.c USES swarm_proto test_lib)
swarm_test(test_pb_clone SOURCES test_pb_clone.c USES swarm_proto test_lib)
swarm_test(test_data_mount SOURCES test_data_mount.c USES swarm_proto test_lib)
