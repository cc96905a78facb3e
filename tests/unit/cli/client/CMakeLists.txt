foreach(t url frames auth api_fields mux)
    swarm_test(test_cli_${t} SOURCES test_${t}.c USES cli_client)
endforeach()
