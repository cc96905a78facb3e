swarm_test(test_volume_replicated SOURCES test_volume_replicated.c USES cli_cmd)
target_link_options(test_volume_replicated PRIVATE -Wl,--wrap=cli_get,--wrap=usleep,--wrap=sw_mono_ns)
