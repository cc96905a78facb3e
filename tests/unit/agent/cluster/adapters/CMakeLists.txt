swarm_test(test_standby_images SOURCES test_standby_images.c ${CMAKE_SOURCE_DIR}/agent/cluster/adapters/standby_images.c
           USES swarm_io swarm_log swarm_proto PkgConfig::UV)
swarm_test(test_kept_files SOURCES test_kept_files.c ${CMAKE_SOURCE_DIR}/agent/cluster/adapters/kept_files.c
           USES swarm_io swarm_proto PkgConfig::JANSSON PkgConfig::UV)
target_link_options(test_kept_files PRIVATE LINKER:--wrap=lstat)
