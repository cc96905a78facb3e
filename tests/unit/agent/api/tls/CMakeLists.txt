swarm_test(test_host_address SOURCES test_host_address.c USES agent_tls)
swarm_test(test_tls_relay SOURCES test_tls_relay.c ../../../../../agent/api/tls/relay.c USES PkgConfig::UV PkgConfig::OPENSSL)
swarm_test(test_tls_expiry SOURCES test_tls_expiry.c USES agent_tls)
