foreach(t merge convert convert_devices compose_errors dump dependencies single_host)
    swarm_test(test_cli_${t} SOURCES test_${t}.c USES cli_stackfile)
endforeach()
swarm_test(test_cli_adapt SOURCES test_adapt.c USES cli_stackfile cli_composefile)
