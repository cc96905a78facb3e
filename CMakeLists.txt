# swarm - cluster manager. One target per folder; each names what it may use, so that an include
# against the grain does not build (and tests/unit/test_includes.py says which line it was).
cmake_minimum_required(VERSION 3.22)
# Clients check the daemon's version. Testcontainers for Java rejects versions below 1.6, and from 1.10 on cAdvisor
# expects files that only dockerd has.
project(swarm VERSION 1.8.0 LANGUAGES C)

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/.cmake)
include(GNUInstallDirs)
include(CTest)
include(SwarmOptions)
include(SwarmTargets)
include(SwarmDeps)
include(SwarmVersion)

if(SWARM_FUZZ)
    set(SWARM_COVERAGE -fsanitize=fuzzer-no-link)
    if(NOT SWARM_FUZZ_TRACING)
        list(APPEND SWARM_COVERAGE -fno-sanitize-coverage=trace-cmp,stack-depth,indirect-calls,pc-table)
    endif()
    add_compile_options(${SWARM_COVERAGE})
endif()
add_subdirectory(proto)
swarm_precompile(product_headers)
add_subdirectory(common)
add_subdirectory(manager)
add_subdirectory(agent)
add_subdirectory(cli)
add_subdirectory(deploy/systemd)
add_subdirectory(deploy/docs)
if(BUILD_TESTING)
    add_subdirectory(tests)
endif()
