# Compiler flags: warnings, hardening, sanitizers.
set(oldest.GNU 16)
set(oldest.Clang 19) # the first with #embed
set(oldest.AppleClang 17)
if(CMAKE_C_COMPILER_VERSION VERSION_LESS "${oldest.${CMAKE_C_COMPILER_ID}}")
    message(FATAL_ERROR "swarm is written in C23 and needs GCC 16, Clang 19 or Apple Clang 17, but ${CMAKE_C_COMPILER} is "
                        "version ${CMAKE_C_COMPILER_VERSION}. See deploy/docs/install.md#build-tools. A build directory keeps "
                        "its compiler, so then delete ${CMAKE_BINARY_DIR} or run \"cmake --fresh\".")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_EXTENSIONS ON)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
if(NOT CMAKE_BUILD_TYPE)
    set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "" FORCE)
endif()
# assert() guards against our own mistakes and stays on in every build.
string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_RELEASE "${CMAKE_C_FLAGS_RELEASE}")
string(REPLACE "-DNDEBUG" "" CMAKE_C_FLAGS_RELWITHDEBINFO "${CMAKE_C_FLAGS_RELWITHDEBINFO}")

# -DSWARM_QUICKSTART=ON compiles without optimization or debug information, in a third of the time. It is not cached, so
# that the next run of cmake optimizes again. The file "unoptimized" marks such a build for other scripts.
set(swarm_quickstart ${SWARM_QUICKSTART})
unset(SWARM_QUICKSTART CACHE)
if(swarm_quickstart)
    set(CMAKE_BUILD_TYPE Debug)
    set(CMAKE_C_FLAGS_DEBUG "-O0 -w")
    file(TOUCH ${CMAKE_BINARY_DIR}/unoptimized)
    install(CODE "message(WARNING \"The quickstart's programs are not optimized: run cmake and ninja again.\")")
else()
    file(REMOVE ${CMAKE_BINARY_DIR}/unoptimized)
endif()

option(SWARM_WERROR "treat warnings as errors" OFF)
set(SWARM_SANITIZE "" CACHE STRING "address,undefined | thread | memory")

add_compile_options(
    -Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith -Wcast-qual
    -Wwrite-strings -Wundef -Wvla -Wformat=2 -Wimplicit-fallthrough -Wswitch-enum
    -Wnull-dereference -fno-common)
option(SWARM_GNU_SOURCE "use the extensions of Linux; only the client builds without them" ON)
if(APPLE)
    add_compile_options(-D_DARWIN_C_SOURCE)
elseif(SWARM_GNU_SOURCE)
    add_compile_options(-D_GNU_SOURCE)
else() # POSIX, the BSD functions and vasprintf()
    add_compile_options(-D_XOPEN_SOURCE=700 -D_DEFAULT_SOURCE -D__STDC_WANT_LIB_EXT2__)
endif()
if(CMAKE_C_COMPILER_ID MATCHES "Clang")
    # protobuf-c's INIT macros cast away the const of protobuf_c_empty_string. gcc knows that the
    # macro comes from a system header, clang blames the line that uses it. gcc's check is enough.
    add_compile_options(-Wno-cast-qual)
endif()
# Otherwise "= { 0 }" clears only the first member of a union, and the kernel reads all of union bpf_attr or struct ifreq.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=all>)
if(SWARM_WERROR)
    add_compile_options(-Werror)
endif()

if(SWARM_SANITIZE)
    add_compile_options(-fsanitize=${SWARM_SANITIZE} -fno-omit-frame-pointer
                        -fno-sanitize-recover=all)
    add_link_options(-fsanitize=${SWARM_SANITIZE})
    # gcc's -Wnull-dereference and -Wmaybe-uninitialized misfire on instrumented code.
    add_compile_options(-Wno-null-dereference $<$<C_COMPILER_ID:GNU>:-Wno-maybe-uninitialized>)
elseif(APPLE) # PIE and _FORTIFY_SOURCE are the default there
    add_compile_options(-fstack-protector-strong -ftrivial-auto-var-init=zero)
    add_link_options(-Wl,-dead_strip)
else()
    add_compile_options($<$<NOT:$<CONFIG:Debug>>:-D_FORTIFY_SOURCE=3> -fPIE
                        -fstack-protector-strong -fstack-clash-protection -ftrivial-auto-var-init=zero
                        -ffunction-sections -fdata-sections)
    add_link_options(-pie -Wl,-z,relro,-z,now -Wl,--as-needed -Wl,--gc-sections)
    # Tables of pointers need many relocations. The packed format (DT_RELR) takes a fortieth of the space, but needs
    # glibc 2.36, so only a program that contains glibc may use it.
    if(NOT CMAKE_CROSSCOMPILING)
        include(CheckCSourceRuns)
        set(CMAKE_REQUIRED_LINK_OPTIONS -pie -Wl,-z,pack-relative-relocs)
        check_c_source_runs("static int a; int *const p = &a; int main(void) { return *p; }"
                            SWARM_PACKED_RELOCATIONS)
        unset(CMAKE_REQUIRED_LINK_OPTIONS)
    endif()
    if(CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
        add_compile_options(-fcf-protection)
    endif()
endif()

# Options for modules whose code runs once per request or task. The memory that -Os saves on every node is worth more
# than the time it costs.
set(SWARM_SMALL $<$<CONFIG:RelWithDebInfo,Release>:-Os>)

# assert() embeds file names in the programs. Make them relative to the source tree, wherever that is.
add_compile_options(-fmacro-prefix-map=${CMAKE_BINARY_DIR}/= -fmacro-prefix-map=${CMAKE_SOURCE_DIR}/=)

# ar writes the index itself, so ranlib would only copy each library once more.
if(NOT APPLE)
    set(CMAKE_C_ARCHIVE_FINISH "")
endif()

# With CCACHE_BASEDIR, ccache can share results between clones. With -g that also needs CCACHE_NOHASHDIR, at the price
# that debug information may name the directory of another clone. CCACHE_DEPEND saves a run of the preprocessor for each
# miss. CCACHE_SLOPPINESS is required for precompiled headers.
find_program(SWARM_CCACHE ccache)
if(SWARM_CCACHE AND NOT swarm_quickstart)
    set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
                                  CCACHE_SLOPPINESS=pch_defines,time_macros ${SWARM_CCACHE})
endif()
