swarm_test(test_volume SOURCES test_volume.c USES agent_volume)
swarm_test(test_volume_need SOURCES test_need.c USES agent_volume)
swarm_test(test_volume_copy SOURCES test_copy.c USES agent_volume_copy)
swarm_test(test_volume_local_copy SOURCES test_local_copy.c USES agent_volume_copy)

swarm_test(test_plugin_volume SOURCES test_plugin_volume.c mock_plugin.c USES agent_volume test_lib)
swarm_test_clock(test_plugin_volume)
target_link_options(test_plugin_volume PRIVATE -Wl,--wrap=http_call_start,--wrap=http_call_write,--wrap=http_call_cancel)

swarm_test(test_volume_project_files SOURCES test_project.c USES agent_project)
target_link_options(test_volume_project_files PRIVATE -Wl,--wrap=fsync,--wrap=syncfs,--wrap=renameat2)
