# Precompiled headers for the build with sanitizers, in which parsing them is a quarter of the time for a file. They are
# included everywhere and so would hide a missing #include, which is why the other builds do without them.
#
# swarm_precompile(name)           precompile them with the options of this directory, for it and those below
# swarm_use_precompiled(target)    a target with other options sets the property DISABLE_PRECOMPILE_HEADERS
function(swarm_precompile name)
    if(NOT SWARM_FUZZ)
        return()
    endif()
    set(headers objects store network dispatcher container rpc)
    list(TRANSFORM headers REPLACE ".+" "swarm/v1/\\0.pb-c")
    list(APPEND headers assert ctype errno fcntl inttypes limits setjmp signal stdarg stdbool stddef stdint stdio stdlib
         string time unistd sys/stat jansson uv)
    list(TRANSFORM headers REPLACE ".+" "<\\0.h>")
    file(CONFIGURE OUTPUT ${name}.c CONTENT "")
    add_library(${name} OBJECT ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
    target_link_libraries(${name} PRIVATE swarm_proto)
    target_precompile_headers(${name} PRIVATE ${headers})
    # ccache hashes the result for each file, so it must be reproducible. It has this clone's paths, so it is not cached.
    target_compile_options(${name} PRIVATE "SHELL:-Xclang -fno-pch-timestamp")
    set_target_properties(${name} PROPERTIES C_COMPILER_LAUNCHER "")
    set(SWARM_PRECOMPILED ${name} PARENT_SCOPE)
endfunction()

function(swarm_use_precompiled target)
    if(SWARM_PRECOMPILED AND NOT target STREQUAL swarm_base) # swarm_proto, which has the generated headers, needs it
        target_precompile_headers(${target} REUSE_FROM ${SWARM_PRECOMPILED})
    endif()
endfunction()
