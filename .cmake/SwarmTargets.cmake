# swarm_library(name [SUBDIRS dir...] [NODE_ONLY file...] USES lib...)
#     a static library of all *.c files in the caller's directory and in SUBDIRS, compiled with
#     ${SWARM_MODULE_OPTIONS}; SWARM_CLIENT_ONLY leaves out the files of NODE_ONLY
# swarm_program(name SOURCES ... USES ...)
# swarm_printed(file folder program argument...)   a program's output, installed as a file under share/
# swarm_test(name SOURCES ... USES ...)   a cmocka program, run by ctest
#
# Includes are written from the top of the source tree: #include "common/base/err.h".

include(${CMAKE_CURRENT_LIST_DIR}/SwarmPrecompiled.cmake)

# What tests/run needs from the optimized build. It runs most unit tests from the build with sanitizers.
add_custom_target(programs_and_simulators)
add_custom_target(programs)
add_custom_target(tests_in_release)
add_dependencies(programs_and_simulators programs tests_in_release)
find_program(SWARM_MOLD mold)

# Clang links the sanitizers' runtime statically by default, which takes half of the time for linking a unit test.
if(SWARM_FUZZ)
    execute_process(COMMAND ${CMAKE_C_COMPILER} -print-file-name=libclang_rt.asan-${CMAKE_SYSTEM_PROCESSOR}.so
                    OUTPUT_VARIABLE runtime OUTPUT_STRIP_TRAILING_WHITESPACE)
    if(IS_ABSOLUTE "${runtime}")
        get_filename_component(runtime_dir ${runtime} DIRECTORY)
        set(SWARM_TEST_LINK_OPTIONS -shared-libasan -Wl,-rpath,${runtime_dir})
    endif()
endif()

function(swarm_library name)
    cmake_parse_arguments(A "" "" "USES;EXCLUDE;SUBDIRS;NODE_ONLY" ${ARGN})
    if(SWARM_CLIENT_ONLY)
        list(APPEND A_EXCLUDE ${A_NODE_ONLY})
    endif()
    set(patterns ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
    foreach(dir ${A_SUBDIRS})
        list(APPEND patterns ${CMAKE_CURRENT_SOURCE_DIR}/${dir}/*.c)
    endforeach()
    file(GLOB sources CONFIGURE_DEPENDS ${patterns})
    foreach(x ${A_EXCLUDE})
        list(REMOVE_ITEM sources ${CMAKE_CURRENT_SOURCE_DIR}/${x})
    endforeach()
    add_library(${name} STATIC ${sources})
    target_compile_options(${name} PRIVATE -Wconversion ${SWARM_MODULE_OPTIONS})
    target_include_directories(${name} PUBLIC ${CMAKE_SOURCE_DIR})
    target_link_libraries(${name} PUBLIC ${A_USES})
    swarm_use_precompiled(${name})
endfunction()

# deploy/licenses/list finds a program's static libraries in its link map.
function(swarm_link_map name)
    if(NOT SWARM_SANITIZE AND NOT swarm_quickstart AND NOT SWARM_CLIENT_ONLY)
        file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/maps)
        target_link_options(${name} PRIVATE -Wl,-Map=${CMAKE_BINARY_DIR}/maps/${name}.map)
    endif()
endfunction()

function(swarm_program name)
    cmake_parse_arguments(A "" "" "SOURCES;USES" ${ARGN})
    add_executable(${name} ${A_SOURCES})
    target_compile_options(${name} PRIVATE -Wconversion)
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
    target_link_libraries(${name} PRIVATE ${A_USES} swarm_version)
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin SWARM_PROGRAM ON)
    swarm_link_map(${name})
    add_dependencies(programs ${name})
    install(TARGETS ${name} RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
endfunction()

function(swarm_printed file folder program)
    set(path ${CMAKE_BINARY_DIR}/printed/${file})
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/printed)
    add_custom_command(OUTPUT ${path} VERBATIM DEPENDS ${program}
                       COMMAND sh -c "out=$0; \"$@\" >\"$out\"" ${path} ${CMAKE_CROSSCOMPILING_EMULATOR}
                               $<TARGET_FILE:${program}> ${ARGN})
    add_custom_target(printed_${file} ALL DEPENDS ${path})
    add_dependencies(programs_and_simulators printed_${file})
    install(FILES ${path} DESTINATION share/${folder})
endfunction()

function(swarm_test name)
    cmake_parse_arguments(A "" "" "SOURCES;USES" ${ARGN})
    add_executable(${name} ${A_SOURCES})
    target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR})
    target_compile_definitions(${name} PRIVATE SWARM_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
    target_link_libraries(${name} PRIVATE ${A_USES} test_skip PkgConfig::CMOCKA)
    swarm_use_precompiled(${name})
    set_target_properties(${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests)
    target_link_options(${name} PRIVATE ${SWARM_TEST_LINK_OPTIONS})
    if(SWARM_MOLD AND NOT CMAKE_CROSSCOMPILING)
        target_link_options(${name} PRIVATE -fuse-ld=mold)
    endif()
    add_test(NAME ${name} COMMAND ${name})
    set_tests_properties(${name} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
endfunction()

# For tests of what a build with sanitizers lacks, such as seccomp filters: always run them in the optimized build too.
function(swarm_test_in_release)
    set_tests_properties(${ARGN} PROPERTIES LABELS release)
    add_dependencies(tests_in_release ${ARGN})
endfunction()

# Link a test with the fake clock of tests/lib/test_clock.h instead of the system's.
function(swarm_test_clock name)
    target_sources(${name} PRIVATE ${CMAKE_SOURCE_DIR}/tests/lib/test_clock.c)
    target_link_options(${name} PRIVATE -Wl,--wrap=sw_mono_ns,--wrap=sw_now_ns)
endfunction()
