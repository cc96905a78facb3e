swarm_test(test_machine SOURCES test_machine.c USES manager_machine manager_migrate sim_model)
