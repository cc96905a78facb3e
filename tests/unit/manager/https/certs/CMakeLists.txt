swarm_test(test_certificates SOURCES test_certificates.c world.c USES manager_certs manager_problems sim_model)
