set(quick view volume service/orchestrator service/scheduler service/allocator leader daemon)
# One line for each subject, lowest first.
foreach(dir view
            volume
            service/autoscaler service/exclusive service/scheduler service/orchestrator service/allocator service/address
            storage/move storage/use storage/claims storage/check storage/replication
            state/store state/consensus
            leader
            trust/keys trust/machine trust/ca
            https/certs https/acme https/policy https
            backup/volume_restore backup/cluster_restore backup/scheduled/policy backup/data_places backup/scheduled
            dispatcher
            migrate
            status/problems status/alerts status/why status/visualizer
            stack
            api/control api api/metrics
            daemon)
    set(SWARM_MODULE_OPTIONS ${SWARM_SMALL})
    if(dir IN_LIST quick)
        set(SWARM_MODULE_OPTIONS)
    endif()
    add_subdirectory(${dir})
endforeach()

swarm_program(swarm-manager SOURCES main.c state/aio_destroy.c USES manager_daemon Threads::Threads ${CMAKE_DL_LIBS})
swarm_printed(swarm-manager.8 man/man8 swarm-manager --help=man)
