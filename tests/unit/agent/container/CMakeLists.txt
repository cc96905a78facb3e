swarm_test(test_container_record SOURCES test_record.c USES agent_container)
swarm_test(test_container_wal SOURCES test_wal.c USES agent_container)
swarm_test(test_container_changes SOURCES test_changes.c USES agent_container)
swarm_test(test_container_monitor SOURCES test_monitor.c USES agent_container)
target_link_options(test_container_monitor PRIVATE -Wl,--wrap=ns_foreign,--wrap=ns_enter,--wrap=ns_leave
    -Wl,--wrap=net_result_of,--wrap=ctr_has_no_interfaces,--wrap=sock_diag_listeners,--wrap=sock_diag_visit)

# These use the fake sandbox, network and clock of the worker's tests.
set(world ${CMAKE_SOURCE_DIR}/tests/unit/agent/cluster/worker)
foreach(t ctr adoption connect standalone restart events volumes races random)
    swarm_test(test_container_${t} SOURCES test_${t}.c ${world}/world.c ${world}/fake_net.c USES agent_worker test_lib)
    swarm_test_clock(test_container_${t})
endforeach()
target_link_libraries(test_container_adoption PRIVATE agent_upgrade)
target_link_options(test_container_random PRIVATE -Wl,--wrap=ctr_go,--wrap=sw_random,--wrap=node_db_run
    -Wl,--wrap=ctr_listening_query,--wrap=ctr_listening_cancel)

# This test has its own container_proxy().
swarm_test(test_container_publish SOURCES test_publish.c USES agent_container)
