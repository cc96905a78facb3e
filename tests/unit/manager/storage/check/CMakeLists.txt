foreach(part losses removed_stacks together sharing)
  swarm_test(test_data_${part} SOURCES test_${part}.c deploys.c ../../volume/fixture.c
             USES sim_model manager_data_check manager_volume_use)
endforeach()
swarm_test(test_copy_plan SOURCES test_copy_plan.c ../../volume/fixture.c USES sim_model manager_data_check manager_volume_use)
