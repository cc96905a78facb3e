set(quick view orchestrator scheduler allocator leader)
# Only folders that have sources become targets; the order is the order of dependence.
foreach(dir view store consensus keys orchestrator scheduler allocator leader control dispatcher ca visualizer api)
    if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${dir}/CMakeLists.txt)
        set(SWARM_MODULE_OPTIONS ${SWARM_SMALL})
        if(dir IN_LIST quick)
            set(SWARM_MODULE_OPTIONS)
        endif()
        add_subdirectory(${dir})
    endif()
endforeach()

if(TARGET manager_visualizer AND TARGET manager_consensus AND TARGET manager_orchestrator)
swarm_program(swarm-manager
    SOURCES main.c manager.c manager_alone.c manager_file.c manager_members.c manager_raft.c manager_setup.c manager_serve.c manager_usage.c
            manager_backup.c manager_keys.c manager_lock.c manager_restore.c manager_status.c
    USES manager_api manager_ca manager_consensus manager_control manager_dispatcher manager_keys manager_leader
         manager_store manager_view manager_visualizer swarm_conf swarm_http swarm_rpc swarm_crypto swarm_io
         swarm_log swarm_proto swarm_base PkgConfig::UV)
target_sources(swarm-manager PRIVATE confine.c)
target_link_libraries(swarm-manager PRIVATE PkgConfig::SECCOMP)
swarm_printed(swarm-manager.8 man/man8 swarm-manager --help=man)
endif()
