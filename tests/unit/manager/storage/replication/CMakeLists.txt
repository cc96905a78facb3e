add_library(test_replicator_lib STATIC fixture.c world.c)
target_link_libraries(test_replicator_lib PUBLIC sim_model sim_drbd manager_volume_replicator manager_machine manager_problems
                      PkgConfig::CMOCKA)

swarm_test(test_replicator SOURCES test_replicator.c USES test_replicator_lib manager_visualizer)
swarm_test(test_replicator_restore SOURCES test_replicator_restore.c
           USES test_replicator_lib manager_control manager_volume_restore)
foreach(subject conversion placement policy)
    swarm_test(test_replicator_${subject} SOURCES test_replicator_${subject}.c USES test_replicator_lib manager_control)
endforeach()
foreach(subject divergence groups growth health local_volumes move random reports resize)
    swarm_test(test_replicator_${subject} SOURCES test_replicator_${subject}.c USES test_replicator_lib)
endforeach()
swarm_test(test_replicator_arbitrary SOURCES test_replicator_arbitrary.c USES test_replicator_lib test_arbitrary)
swarm_test(test_replicator_stack SOURCES test_replicator_stack.c USES test_replicator_lib manager_api)
