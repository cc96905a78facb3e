swarm_test(test_manager_members SOURCES test_members.c ${CMAKE_SOURCE_DIR}/manager/daemon/manager_members.c
    USES manager_ca sim_model)
swarm_test(test_manager_write_check SOURCES test_write_check.c ${CMAKE_SOURCE_DIR}/manager/daemon/write_check.c
    USES swarm_base)
if(NOT SWARM_SANITIZE) # sanitizers make their own system calls, so such a build loads no seccomp filter
    swarm_test(test_manager_confine SOURCES test_confine.c ${CMAKE_SOURCE_DIR}/manager/daemon/confine.c
        USES swarm_base swarm_confine Threads::Threads)
    swarm_test(test_aio_destroy SOURCES test_aio_destroy.c ${CMAKE_SOURCE_DIR}/manager/state/aio_destroy.c
        USES swarm_io Threads::Threads ${CMAKE_DL_LIBS})
    swarm_test_in_release(test_manager_confine test_aio_destroy)
endif()
