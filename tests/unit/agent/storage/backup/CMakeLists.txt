swarm_test(test_backup_volumes SOURCES test_backup_volumes.c USES agent_snapshot_helper PkgConfig::JANSSON)
target_link_options(test_backup_volumes PRIVATE LINKER:--wrap=engine_call LINKER:--wrap=operation_status)
swarm_test(test_backup_diagnostics SOURCES test_backup_diagnostics.c USES agent_snapshot_helper)
