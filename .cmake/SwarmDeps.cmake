# Libraries, all packaged by Debian 12. The README's table says why each is there.
find_package(PkgConfig REQUIRED)
find_package(Threads REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(RAFT REQUIRED IMPORTED_TARGET raft)
pkg_check_modules(SODIUM REQUIRED IMPORTED_TARGET libsodium)
pkg_check_modules(NETTLE REQUIRED IMPORTED_TARGET nettle)
pkg_check_modules(PROTOBUFC REQUIRED IMPORTED_TARGET libprotobuf-c)
pkg_check_modules(SQLITE REQUIRED IMPORTED_TARGET sqlite3)
pkg_check_modules(SECCOMP REQUIRED IMPORTED_TARGET libseccomp)
pkg_check_modules(MHD REQUIRED IMPORTED_TARGET libmicrohttpd)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl)
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
pkg_check_modules(DEFLATE REQUIRED IMPORTED_TARGET libdeflate)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
pkg_check_modules(JANSSON REQUIRED IMPORTED_TARGET jansson)
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(ARCHIVE REQUIRED IMPORTED_TARGET libarchive)
pkg_check_modules(NL REQUIRED IMPORTED_TARGET libnl-3.0)
find_library(IPSEC_MB_LIBRARY IPSec_MB)
find_path(IPSEC_MB_INCLUDE intel-ipsec-mb.h)
if(BUILD_TESTING)
    pkg_check_modules(CMOCKA REQUIRED IMPORTED_TARGET cmocka)
    pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns) # a second opinion on DNS messages
endif()
find_program(PROTOC_C protoc REQUIRED) # with the plugin protoc-gen-c

# One package must run on several Debian and Ubuntu releases, so the programs contain the libraries that differ between
# them. libraft and libipsec-mb have other sonames there, and later versions of libuv use io_uring. Unit tests link the
# shared libraries, because they replace functions with --wrap.
#
# swarm_static_in_programs(target name [library...])   "library..." are the dependencies of lib<name>.a
function(swarm_static_in_programs target name)
    find_library(SWARM_STATIC_${name} lib${name}.a)
    if(SWARM_STATIC AND SWARM_STATIC_${name})
        get_target_property(shared ${target} INTERFACE_LINK_LIBRARIES)
        set(program $<BOOL:$<TARGET_PROPERTY:SWARM_PROGRAM>>)
        set(static ${SWARM_STATIC_${name}} ${ARGN})
        list(TRANSFORM static REPLACE ".+" "$<${program}:\\0>")
        list(TRANSFORM shared REPLACE ".+" "$<$<NOT:${program}>:\\0>")
        set_property(TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES ${static} ${shared})
    endif()
endfunction()

option(SWARM_STATIC "link libraft, libuv and libipsec-mb statically into the programs" ON)
if(IPSEC_MB_LIBRARY AND IPSEC_MB_INCLUDE AND CMAKE_SYSTEM_PROCESSOR MATCHES "x86_64")
    add_library(IPSec::MB INTERFACE IMPORTED)
    target_link_libraries(IPSec::MB INTERFACE ${IPSEC_MB_LIBRARY})
    swarm_static_in_programs(IPSec::MB IPSec_MB)
endif()
find_library(SWARM_STATIC_uv NAMES libuv_a.a libuv.a) # Debian 12 uses the first name
swarm_static_in_programs(PkgConfig::UV uv)
swarm_static_in_programs(PkgConfig::RAFT raft PkgConfig::UV -l:liblz4.so.1)
