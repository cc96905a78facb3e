# One libFuzzer entry per decoder of outside bytes: fuzz_<x>.c becomes the program fuzz_<x>, linked
# with the targets that its line "// uses: target..." names. Only with -DSWARM_FUZZ=ON and clang:
#   cmake -S . -B build-fuzz -C .cmake/Instrumented.cmake -DSWARM_FUZZ_TRACING=ON
#   ninja -C build-fuzz fuzzers
#   build-fuzz/fuzz/fuzz_http_parse -max_total_time=60
option(SWARM_FUZZ "build the fuzz entries (clang)" OFF)
# It helps a long search, but slows down the compiler and the unit tests of the same build.
option(SWARM_FUZZ_TRACING "guide the fuzzers by comparisons, indirect calls and stack depth, not only by edges" OFF)
if(NOT SWARM_FUZZ)
    return()
endif()
add_custom_target(fuzzers)
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/fuzz_*.c)
foreach(source ${sources})
    get_filename_component(name ${source} NAME_WE)
    file(STRINGS ${source} line REGEX "^// uses: " LIMIT_COUNT 1)
    string(REGEX REPLACE "^// uses: " "" line "${line}")
    separate_arguments(uses UNIX_COMMAND "${line}")
    add_executable(${name} EXCLUDE_FROM_ALL ${source})
    add_dependencies(fuzzers ${name})
    swarm_use_precompiled(${name})
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
    target_compile_options(${name} PRIVATE -Wno-missing-prototypes)
    target_link_libraries(${name} PRIVATE ${uses} -fsanitize=fuzzer)
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
endforeach()
