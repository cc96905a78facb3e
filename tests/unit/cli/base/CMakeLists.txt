foreach(t js sort tar text)
    swarm_test(test_cli_${t} SOURCES test_${t}.c USES cli_base)
endforeach()
target_link_options(test_cli_sort PRIVATE -Wl,--wrap=qsort)
