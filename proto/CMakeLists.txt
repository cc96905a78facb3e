# C code is generated into the build tree by protoc-c and never committed.
file(GLOB protos CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/swarm/v1/*.proto)
set(out ${CMAKE_CURRENT_BINARY_DIR})
set(sources)
foreach(p ${protos})
    get_filename_component(name ${p} NAME_WE)
    add_custom_command(
        OUTPUT ${out}/swarm/v1/${name}.pb-c.c ${out}/swarm/v1/${name}.pb-c.h
        COMMAND ${PROTOC_C} --c_out=${out} -I${CMAKE_CURRENT_SOURCE_DIR} ${p}
        DEPENDS ${protos})
    list(APPEND sources ${out}/swarm/v1/${name}.pb-c.c)
endforeach()
add_library(swarm_proto STATIC ${sources} data_mount.c machine.c pb.c pb_clone.c pb_field.c)
set_source_files_properties(${sources} PROPERTIES COMPILE_OPTIONS -w)
target_include_directories(swarm_proto SYSTEM PUBLIC ${out})
target_include_directories(swarm_proto PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(swarm_proto PUBLIC swarm_base PkgConfig::PROTOBUFC)
