swarm_test(test_agent_session SOURCES test_session.c ${CMAKE_SOURCE_DIR}/tests/unit/common/rpc/world.c
           USES agent_session swarm_rpc PkgConfig::UV)
swarm_test(test_session_usage SOURCES test_usage.c USES agent_session)
target_link_options(test_agent_session PRIVATE -Wl,--wrap=sw_rpc_conn_silent_ms,--wrap=sw_rpc_dial,--wrap=sw_mono_ns)
