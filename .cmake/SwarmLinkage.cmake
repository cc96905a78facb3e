# Which libraries are linked statically. deploy/packaging/README.md gives the reason for each.
# Unit tests link the shared libraries, because they replace functions with --wrap.
option(SWARM_STATIC "link the programs so that they also run on other distributions" ON)
if(NOT SWARM_STATIC)
    return()
endif()

# Executables that have the target property link the given libraries instead of those of the imported target.
function(swarm_link_instead property target)
    get_target_property(usual ${target} INTERFACE_LINK_LIBRARIES)
    set(selected $<BOOL:$<TARGET_PROPERTY:${property}>>)
    set(instead ${ARGN})
    list(TRANSFORM instead REPLACE ".+" "$<${selected}:\\0>")
    list(TRANSFORM usual REPLACE ".+" "$<$<NOT:${selected}>:\\0>")
    set_property(TARGET ${target} PROPERTY INTERFACE_LINK_LIBRARIES ${instead} ${usual})
endfunction()

# swarm_link_static(property target name [library...])   "library..." are the dependencies of lib<name>.a
function(swarm_link_static property target name)
    find_library(SWARM_STATIC_${name} lib${name}.a)
    if(SWARM_STATIC_${name} AND TARGET ${target})
        swarm_link_instead(${property} ${target} ${SWARM_STATIC_${name}} ${ARGN})
    endif()
endfunction()

find_library(SWARM_STATIC_uv NAMES libuv_a.a libuv.a) # Debian 12 uses the first name
swarm_link_static(SWARM_PROGRAM PkgConfig::UV uv)
swarm_link_static(SWARM_PROGRAM PkgConfig::RAFT raft PkgConfig::UV -l:liblz4.so.1)
swarm_link_static(SWARM_PROGRAM IPSec::MB IPSec_MB)
swarm_link_static(SWARM_PROGRAM PkgConfig::SODIUM sodium)
swarm_link_static(SWARM_PROGRAM PkgConfig::JANSSON jansson)
swarm_link_static(SWARM_PROGRAM PkgConfig::PROTOBUFC protobuf-c)
swarm_link_static(SWARM_PROGRAM PkgConfig::SQLITE sqlite3 m)
swarm_link_static(SWARM_PROGRAM PkgConfig::DEFLATE deflate)
swarm_link_static(SWARM_PROGRAM PkgConfig::CRYPT crypt)

# Debian's libcurl has the symbol version CURL_OPENSSL_4. Red Hat's has none, and its loader would print a warning
# whenever a program starts. So the programs are linked against an import library without versions, which is never
# loaded. Only functions that libcurl 7.76 has may be added to it.
set(curl_functions
    easy_cleanup easy_duphandle easy_escape easy_getinfo easy_init easy_pause easy_perform easy_recv easy_reset
    easy_send easy_setopt easy_strerror easy_unescape free getdate global_cleanup global_init multi_add_handle
    multi_cleanup multi_info_read multi_init multi_perform multi_poll multi_remove_handle multi_setopt multi_strerror
    multi_wait multi_wakeup share_cleanup share_init share_setopt slist_append slist_free_all url url_cleanup url_dup
    url_get url_set version version_info)
list(TRANSFORM curl_functions REPLACE ".+" "void curl_\\0(void) {}\n")
string(JOIN "" curl_source ${curl_functions})
file(CONFIGURE OUTPUT import/curl.c CONTENT "${curl_source}")
add_library(curl_import SHARED ${CMAKE_BINARY_DIR}/import/curl.c)
set_target_properties(curl_import PROPERTIES COMPILE_OPTIONS "" NO_SONAME ON LINK_OPTIONS -Wl,-soname,libcurl.so.4
                                             LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/import)
set(CMAKE_SKIP_BUILD_RPATH ON)
swarm_link_instead(SWARM_PROGRAM PkgConfig::CURL curl_import)

# The remaining libraries of the client in cli/static.
set(SWARM_STATIC_curl ${CMAKE_BINARY_DIR}/static/curl/libcurl.a)
swarm_link_static(SWARM_STATIC_CLIENT PkgConfig::CURL curl ${OPENSSL_STATIC_LIBRARIES})
swarm_link_instead(SWARM_STATIC_CLIENT PkgConfig::OPENSSL ${OPENSSL_STATIC_LIBRARIES})
swarm_link_static(SWARM_STATIC_CLIENT PkgConfig::NETTLE nettle)
swarm_link_static(SWARM_STATIC_CLIENT PkgConfig::NGHTTP2 nghttp2)
swarm_link_static(SWARM_STATIC_CLIENT PkgConfig::PCRE2 pcre2-8)
swarm_link_static(SWARM_STATIC_CLIENT PkgConfig::YAML yaml)
swarm_link_static(SWARM_STATIC_CLIENT PkgConfig::ZLIB z)
