swarm_test(test_metrics_containers SOURCES test_containers.c USES agent_metrics)
target_link_options(test_metrics_containers PRIVATE -Wl,--wrap=ctr_table_each,--wrap=ctr_get_info,--wrap=container_cgroup)
swarm_test(test_metrics_listen SOURCES test_listen.c USES agent_metrics)
target_link_options(test_metrics_listen PRIVATE -Wl,--wrap=socket)
