if(NOT SWARM_SANITIZE) # a sanitizer build loads no seccomp filter
    swarm_test(test_confine SOURCES test_confine.c USES swarm_confine PkgConfig::UV)
    swarm_test_in_release(test_confine)
endif()
