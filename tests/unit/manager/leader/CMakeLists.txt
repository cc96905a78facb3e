swarm_test(test_epoch SOURCES test_epoch.c USES sim_model manager_leader)
swarm_test(test_raft_join SOURCES test_raft_join.c ../api/control/fake.c
    ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c USES sim_model manager_control manager_leader
    swarm_rpc PkgConfig::UV)
swarm_test(test_driver SOURCES test_driver.c USES sim_model manager_leader PkgConfig::UV)
swarm_test(test_runner SOURCES test_runner.c ../api/control/fake.c USES sim_model manager_control manager_leader PkgConfig::UV)
swarm_test(test_large_services SOURCES test_large.c USES sim_model)
swarm_test(test_node_request SOURCES test_node_request.c USES manager_leader swarm_rpc PkgConfig::UV)
swarm_test_clock(test_node_request)
target_link_options(test_node_request PRIVATE -Wl,--wrap=uv_now)
