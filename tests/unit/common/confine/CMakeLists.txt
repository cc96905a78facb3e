if(NOT SWARM_SANITIZE) # such a build loads no filter
    swarm_test(test_confine SOURCES test_confine.c USES swarm_confine)
endif()
