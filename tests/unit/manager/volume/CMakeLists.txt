foreach(topic inventory migrate outage rejoin restore sharing use)
  swarm_test(test_volume_${topic} SOURCES test_volume_${topic}.c fixture.c USES sim_model manager_volume_move manager_volume_use)
endforeach()
swarm_test(test_volume_restore_plan SOURCES test_volume_restore_plan.c fixture.c USES sim_model manager_volume_move manager_volume_restore)
