swarm_test(test_observed SOURCES test_observed.c USES manager_problems sim_model)
swarm_test(test_volume_problems SOURCES test_volume_problems.c ../../volume/fixture.c ../../volume/machines.c
    USES sim_model manager_machine manager_problems manager_why manager_volume_move manager_volume_use)
swarm_test(test_drain_problems SOURCES test_drain_problems.c USES sim_model manager_problems manager_volume_move)
swarm_test(test_kinds SOURCES test_kinds.c outlets.c
    USES sim_model manager_problems manager_alerts manager_metrics manager_visualizer manager_volume_move cli_doctor cli_status)
swarm_test(test_pending SOURCES test_pending.c outlets.c
    USES sim_model manager_problems manager_alerts manager_metrics manager_visualizer cli_doctor cli_status)
swarm_test(test_outages SOURCES test_outages.c outlets.c
    USES sim_model manager_problems manager_alerts manager_metrics manager_visualizer cli_doctor cli_status)
