swarm_test(test_worker_awaited_ports SOURCES test_awaited_ports.c USES agent_worker)
swarm_test(test_worker_contents SOURCES test_contents.c USES agent_worker)
swarm_test(test_worker_db SOURCES test_db.c USES agent_worker)
swarm_test(test_worker_image_files SOURCES test_image_files.c USES agent_worker)
swarm_test(test_worker_spec SOURCES test_spec.c USES agent_worker)
swarm_test(test_worker_spec_options SOURCES test_spec_options.c USES agent_worker)
swarm_test(test_worker_log_options SOURCES test_log_options.c USES agent_worker)
swarm_test(test_worker_translate SOURCES test_translate.c USES agent_worker)
swarm_test(test_worker SOURCES test_worker.c USES agent_upgrade agent_worker)

# world.c and fake_net.c take the place of the sandbox, network and image libraries.
foreach(t adopt requests health log_tail assignments volume_servers volume_wait resources slot_volumes files)
    swarm_test(test_worker_${t} SOURCES test_${t}.c world.c fake_net.c USES agent_worker test_lib)
    swarm_test_clock(test_worker_${t})
endforeach()
target_link_options(test_worker_health PRIVATE -Wl,--wrap=ctr_listening_query)
swarm_test(test_worker_logs SOURCES test_logs.c ${CMAKE_SOURCE_DIR}/agent/cluster/worker/logs.c
           USES agent_container agent_task swarm_rpc)
