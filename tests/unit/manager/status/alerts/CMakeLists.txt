swarm_test(test_alerts SOURCES test_alerts.c USES manager_alerts sim_model)
swarm_test(test_alerts_heartbeat SOURCES test_heartbeat.c USES manager_alerts)
