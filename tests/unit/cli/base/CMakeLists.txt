foreach(t js tar text)
    swarm_test(test_cli_${t} SOURCES test_${t}.c USES cli_base)
endforeach()
