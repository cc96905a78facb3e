swarm_test(test_ca_verify SOURCES test_verify.c USES manager_ca sim_model)
swarm_test(test_ca_admit SOURCES test_admit.c caller.c USES manager_ca sim_model PkgConfig::UV)
swarm_test(test_cert_status SOURCES test_cert_status.c caller.c USES manager_ca sim_model PkgConfig::UV)
