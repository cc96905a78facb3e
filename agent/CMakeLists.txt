set(quick net/netd image/unpack)
# One line for each subject, lowest first.
foreach(dir base/problem base/disk base/hook base/event base/software
            sandbox sandbox/shim
            net net/netd net/address
            volume/plugin/client volume volume/project
            image/unpack image image/registry
            container/cdi container/logger container
            storage/backup storage/move storage/replication storage/plugin
            https/acme https/health https/htpasswd https/proxy
            cluster/task cluster/session cluster/worker cluster/mounts cluster/diagnose cluster/member cluster/adapters
            build build/buildkit
            api/tls api/socket api/audit api/metrics api
            daemon/dockerd daemon/preflight daemon/upgrade daemon)
    set(SWARM_MODULE_OPTIONS ${SWARM_SMALL})
    if(dir IN_LIST quick)
        set(SWARM_MODULE_OPTIONS)
    endif()
    add_subdirectory(${dir})
endforeach()

swarm_program(swarmd SOURCES main.c USES agent_daemon agent_preflight)
add_dependencies(swarmd swarm-socket swarm-htpasswd)
swarm_printed(swarmd.8 man/man8 swarmd --help=man)
swarm_printed(swarmd.conf.5 man/man5 swarmd --help=conf)
# The helpers' man pages are aliases of swarmd(8), which describes them.
foreach(page swarm-shim.8 swarm-unpack.8 swarm-logger.8 swarm-registry.8 swarm-tls.8 swarm-acme.8 swarm-socket.8
             swarm-snapshot.8 swarm-htpasswd.8)
    file(WRITE ${CMAKE_BINARY_DIR}/printed/${page} ".so man8/swarmd.8\n")
    install(FILES ${CMAKE_BINARY_DIR}/printed/${page} DESTINATION share/man/man8)
endforeach()

# Only swarm-manager calls liblz4. swarmd maps it so that needrestart restarts swarmd, which replaces the manager, after
# an update of that library.
target_link_libraries(swarmd PRIVATE -Wl,--push-state,--no-as-needed,-l:liblz4.so.1,--pop-state)
