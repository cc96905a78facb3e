swarm_test(test_disk_monitor SOURCES test_disk.c USES agent_disk PkgConfig::UV)
target_link_options(test_disk_monitor PRIVATE
    -Wl,--wrap=statvfs,--wrap=statx,--wrap=fallocate,--wrap=sw_mono_ns)
