foreach(t option natural since)
    swarm_test(test_cli_${t} SOURCES test_${t}.c USES cli_cmd)
endforeach()
swarm_test(test_cli_converge SOURCES service/test_converge.c USES cli_cmd)
