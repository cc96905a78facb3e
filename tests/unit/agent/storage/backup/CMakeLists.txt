swarm_test(test_snapshot_volumes SOURCES test_snapshot_volumes.c USES agent_snapshot_helper PkgConfig::JANSSON)
target_link_options(test_snapshot_volumes PRIVATE LINKER:--wrap=engine_call LINKER:--wrap=operation_status)
