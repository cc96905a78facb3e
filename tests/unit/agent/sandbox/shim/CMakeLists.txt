if(TARGET swarm-shim)
    swarm_test(test_shim SOURCES test_shim.c ${CMAKE_SOURCE_DIR}/tests/unit/agent/sandbox/box.c
               USES agent_sandbox)
    target_compile_definitions(test_shim PRIVATE SWARM_SHIM="$<TARGET_FILE:swarm-shim>")
    add_dependencies(test_shim swarm-shim)
    set_tests_properties(test_shim PROPERTIES RESOURCE_LOCK swarm-box)
    swarm_test_in_release(test_shim)
endif()
