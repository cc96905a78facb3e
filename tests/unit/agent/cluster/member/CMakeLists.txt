swarm_test(test_address SOURCES test_address.c USES agent_member)
swarm_test(test_member_files SOURCES test_member_files.c ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c
           USES agent_member)
swarm_test(test_kept_state SOURCES left/test_kept_state.c USES agent_member)
swarm_test(test_machine_identity SOURCES test_machine_identity.c USES agent_member)
swarm_test(test_role SOURCES test_role.c USES agent_member)
swarm_test(test_join SOURCES test_join.c ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c USES agent_member)
swarm_test(test_member_visualizer SOURCES test_visualizer.c USES agent_member)
swarm_test(test_ask SOURCES test_ask.c ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c USES agent_member)
swarm_test(test_manager_process SOURCES test_manager_process.c ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c
           USES agent_member)
# These tests link single source files and provide stubs for the rest of agent/cluster/member.
swarm_test(test_force_new_cluster SOURCES test_force_new_cluster.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/force_new_cluster.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/request.c
           USES agent_image agent_net agent_session swarm_json swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_renew SOURCES test_renew.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/renew.c
           ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c
           USES agent_image agent_net agent_session swarm_json swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_member_lock SOURCES test_lock.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/lock.c
           ${CMAKE_SOURCE_DIR}/agent/cluster/member/files.c ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c
           USES swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_member_active SOURCES test_active.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/active.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/role.c
           ${CMAKE_SOURCE_DIR}/agent/cluster/member/peers.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/topic.c
           ${CMAKE_SOURCE_DIR}/agent/cluster/member/machine_identity.c
           USES agent_image agent_net agent_session swarm_json swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_member_peers SOURCES test_peers.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/peers.c
           ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c USES swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test(test_member_moved SOURCES test_moved.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/moved.c
           ${CMAKE_SOURCE_DIR}/agent/cluster/member/move_policy.c ${CMAKE_SOURCE_DIR}/agent/cluster/member/address.c
           USES swarm_json swarm_rpc PkgConfig::JANSSON PkgConfig::UV)
swarm_test_clock(test_member_moved)
