# The settings of build-asan, for "cmake -C". One build serves the sanitizer tests and the fuzzers, and shows that
# clang accepts the tree. Compiling and linking it is the largest part of a first test run, hence -O0, line tables
# only, and mold. Without PIE, the programs need no relocations, which would be a fifth of their size.
set(CMAKE_C_COMPILER clang-22 CACHE STRING "" FORCE)
set(CMAKE_BUILD_TYPE Debug CACHE STRING "" FORCE)
set(CMAKE_C_FLAGS_DEBUG "-O0 -gline-tables-only -fno-pie" CACHE STRING "" FORCE)
set(CMAKE_EXE_LINKER_FLAGS "-no-pie -fuse-ld=mold -Wl,--no-threads,--build-id=none" CACHE STRING "" FORCE)
set(SWARM_SANITIZE address,undefined CACHE STRING "" FORCE)
set(SWARM_FUZZ ON CACHE BOOL "" FORCE)
set(SWARM_WERROR ON CACHE BOOL "" FORCE)
