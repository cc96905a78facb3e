foreach(topic disposable folder inventory outage project rejoin restore sharing use)
  swarm_test(test_volume_${topic} SOURCES test_volume_${topic}.c fixture.c USES sim_model manager_volume_move manager_volume_use)
endforeach()
target_link_libraries(test_volume_folder PRIVATE manager_problems)
target_link_libraries(test_volume_project PRIVATE manager_data_check)
swarm_test(test_volume_restore_plan SOURCES test_volume_restore_plan.c fixture.c USES sim_model manager_volume_move manager_volume_restore)
swarm_test(test_volume_arbitrary SOURCES test_volume_arbitrary.c fixture.c
           USES sim_model test_arbitrary manager_volume_move manager_volume_use manager_volume_restore manager_restore)
swarm_test(test_volume_needs SOURCES test_volume_needs.c fixture.c USES sim_model manager_alerts manager_volume_move manager_volume_use)
