foreach(t ancestry choices identity origin plan values)
    swarm_test(test_cli_deploy_${t} SOURCES test_${t}.c USES cli_deploy)
endforeach()
