swarm_test(test_agent_replication SOURCES test_replication.c USES agent_replication)
target_link_options(test_agent_replication PRIVATE
                    -Wl,--wrap=container_kill_users,--wrap=drbd_disconnect,--wrap=drbd_setup)
swarm_test(test_replica_blocks SOURCES test_blocks.c USES agent_replication)
swarm_test(test_replica_pace SOURCES test_pace.c USES agent_replication_decision)
swarm_test(test_kernels SOURCES test_kernels.c USES agent_replication agent_problem)
swarm_test(test_replica_replace SOURCES test_replace.c USES agent_replication)
target_link_options(test_replica_replace PRIVATE -Wl,--wrap=sw_run,--wrap=fork,--wrap=statvfs)
