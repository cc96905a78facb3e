set(quick netd unpack)
# In dependency order.
foreach(dir problem disk hook event tls snapshot socket task dockerd dockerfile sandbox cdi logger unpack image registry acme plugin volume move net address netd shim session proxy container replication build
            buildkit worker plugin/managed diagnose audit member metrics api preflight)
    set(SWARM_MODULE_OPTIONS ${SWARM_SMALL})
    if(dir IN_LIST quick)
        set(SWARM_MODULE_OPTIONS)
    endif()
    add_subdirectory(${dir})
endforeach()

swarm_program(swarmd
    SOURCES main.c agent.c health.c https_proxy.c stop_all.c listeners.c socket_mounts.c daemon_json.c options.c image_source.c
            disk_requests.c floating_addresses.c standby_images.c volume_mover.c webhook_requests.c
    USES agent_preflight agent_api agent_audit agent_buildkit agent_build agent_member agent_worker agent_container agent_session agent_registry
         agent_image agent_move agent_address agent_replication agent_net agent_dockerd agent_metrics agent_proxy agent_plugin_managed
         agent_volume agent_plugin agent_netd_client agent_event agent_problem agent_tls agent_acme agent_socket agent_sandbox
         agent_disk agent_task swarm_conf swarm_rules swarm_json swarm_http swarm_rpc swarm_crypto swarm_io swarm_log swarm_proto swarm_base
         PkgConfig::JANSSON PkgConfig::UV)
add_dependencies(swarmd swarm-socket)
swarm_printed(swarmd.8 man/man8 swarmd --help=man)
swarm_printed(swarmd.conf.5 man/man5 swarmd --help=conf)
# The helpers' man pages are aliases of swarmd(8), which describes them.
foreach(page swarm-shim.8 swarm-unpack.8 swarm-logger.8 swarm-registry.8 swarm-tls.8 swarm-acme.8 swarm-socket.8
             swarm-snapshot.8)
    file(WRITE ${CMAKE_BINARY_DIR}/printed/${page} ".so man8/swarmd.8\n")
    install(FILES ${CMAKE_BINARY_DIR}/printed/${page} DESTINATION share/man/man8)
endforeach()

# Only swarm-manager calls liblz4. swarmd maps it so that needrestart restarts swarmd, which replaces the manager, after
# an update of that library.
target_link_libraries(swarmd PRIVATE -Wl,--push-state,--no-as-needed,-l:liblz4.so.1,--pop-state)
