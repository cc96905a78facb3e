foreach(t yaml syntax interp dotenv)
    swarm_test(test_cli_${t} SOURCES test_${t}.c USES cli_stackfile)
endforeach()
