swarm_test(test_volume_restore_plan SOURCES test_volume_restore_plan.c fixture.c USES sim_model manager_volume_move manager_volume_restore)
swarm_test(test_volume_needs SOURCES test_volume_needs.c fixture.c USES sim_model manager_alerts manager_volume_move manager_volume_use)
foreach(topic bound homes recovery replicas waits)
  swarm_test(test_volume_${topic} SOURCES test_volume_${topic}.c fixture.c machines.c USES sim_model manager_machine manager_volume_move manager_volume_use)
endforeach()
target_link_libraries(test_volume_homes PRIVATE manager_exclusive)
target_link_libraries(test_volume_recovery PRIVATE manager_migrate)
swarm_test(test_volume_arbitrary SOURCES test_volume_arbitrary.c fixture.c
           USES sim_model test_arbitrary manager_migrate manager_volume_move manager_volume_use manager_volume_restore manager_restore)
