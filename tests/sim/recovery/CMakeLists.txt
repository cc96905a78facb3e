swarm_test(sim_address SOURCES sim_address.c USES sim_model manager_address agent_address)
swarm_test(sim_restore SOURCES sim_restore.c ../world.c ../agent.c ../action.c ../action_placement.c ../action_rollout.c
           USES sim_oracle manager_restore)
set_tests_properties(sim_address sim_restore PROPERTIES TIMEOUT 1200 LABELS sim)
add_dependencies(programs_and_simulators sim_address sim_restore)
