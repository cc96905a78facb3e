foreach(dir lib unit sim fuzz bench)
    add_subdirectory(${dir})
endforeach()

# The build with sanitizers is not optimized, except for the modules in which the large tests spend their time.
if(SWARM_FUZZ)
    foreach(target swarm_base swarm_proto manager_view)
        target_compile_options(${target} PRIVATE -O1)
    endforeach()
endif()
