swarm_test(test_agent_replication SOURCES test_replication.c USES agent_replication)
target_link_options(test_agent_replication PRIVATE
                    -Wl,--wrap=container_kill_users,--wrap=drbd_disconnect,--wrap=drbd_setup)
