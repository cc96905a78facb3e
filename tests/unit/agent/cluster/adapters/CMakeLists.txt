swarm_test(test_standby_images SOURCES test_standby_images.c ${CMAKE_SOURCE_DIR}/agent/cluster/adapters/standby_images.c
           USES swarm_io swarm_log swarm_proto PkgConfig::UV)
