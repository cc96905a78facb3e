# Linked statically: no loader, no relocated data of shared libraries, nothing to preload.
# With a sanitizer it is an ordinary program.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
swarm_program(swarm-shim SOURCES ${sources} ${CMAKE_SOURCE_DIR}/common/io/unixsock.c)
target_include_directories(swarm-shim SYSTEM PRIVATE
    $<TARGET_PROPERTY:swarm_proto,INTERFACE_SYSTEM_INCLUDE_DIRECTORIES>)
if(SWARM_SANITIZE)
    target_link_libraries(swarm-shim PRIVATE agent_sandbox_core)
else()
    add_dependencies(swarm-shim agent_sandbox_core swarm_proto swarm_base)
    target_link_options(swarm-shim PRIVATE -static-pie)
    if(SWARM_PACKED_RELOCATIONS)
        target_link_options(swarm-shim PRIVATE -Wl,-z,pack-relative-relocs)
    endif()
    target_link_libraries(swarm-shim PRIVATE
        $<TARGET_FILE:agent_sandbox_core> $<TARGET_FILE:swarm_proto> $<TARGET_FILE:swarm_base>
        -l:libprotobuf-c.a m)
endif()
