swarm_test(test_node_migrate SOURCES test_migrate.c USES agent_upgrade)
target_link_options(test_node_migrate PRIVATE -Wl,--wrap=chmod,--wrap=unlinkat,--wrap=rmdir)
