set(quick view volume orchestrator scheduler allocator leader daemon)
# In dependency order.
foreach(dir view store consensus keys autoscaler exclusive volume orchestrator scheduler allocator volume/move volume/use volume/restore address restore volume/replicator leader certs acme
            snapshot/policy snapshot problems alerts https/policy control https dispatcher ca why
            visualizer api metrics daemon)
    set(SWARM_MODULE_OPTIONS ${SWARM_SMALL})
    if(dir IN_LIST quick)
        set(SWARM_MODULE_OPTIONS)
    endif()
    add_subdirectory(${dir})
endforeach()

swarm_program(swarm-manager SOURCES main.c aio_destroy.c USES manager_daemon Threads::Threads ${CMAKE_DL_LIBS})
swarm_printed(swarm-manager.8 man/man8 swarm-manager --help=man)
