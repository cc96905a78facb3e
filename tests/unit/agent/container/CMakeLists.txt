swarm_test(test_container_record SOURCES test_record.c USES agent_container)
swarm_test(test_container_changes SOURCES test_changes.c USES agent_container)

# Against a sandbox, a network and clocks of their own, as the worker's tests.
set(world ${CMAKE_SOURCE_DIR}/tests/unit/agent/worker)
foreach(t ctr found join standalone restart events volumes races random)
    swarm_test(test_container_${t} SOURCES test_${t}.c ${world}/world.c ${world}/around.c USES agent_worker test_lib)
    swarm_test_clock(test_container_${t})
endforeach()
target_link_options(test_container_random PRIVATE -Wl,--wrap=ctr_go,--wrap=sw_random)

# The shim is the test's.
swarm_test(test_container_publish SOURCES test_publish.c USES agent_container)
