add_subdirectory(fuzz)

# Only the fuzzers need coverage counters, which make compiling and running slower.
get_directory_property(options COMPILE_OPTIONS)
list(REMOVE_ITEM options ${SWARM_COVERAGE})
set_directory_properties(PROPERTIES COMPILE_OPTIONS "${options}")
swarm_precompile(test_headers)
foreach(dir lib unit sim bench)
    add_subdirectory(${dir})
endforeach()

# The build with sanitizers is not optimized, except for the modules in which the large tests spend their time.
if(SWARM_FUZZ)
    foreach(target swarm_base manager_consensus manager_view manager_allocator manager_orchestrator manager_scheduler
            manager_volume test_buildkit_files)
        target_compile_options(${target} PRIVATE -O1)
        set_target_properties(${target} PROPERTIES DISABLE_PRECOMPILE_HEADERS ON)
    endforeach()
    set_source_files_properties(../proto/pb.c ../proto/pb_clone.c ../proto/pb_field.c DIRECTORY ../proto
                                PROPERTIES COMPILE_OPTIONS -O1)
endif()
