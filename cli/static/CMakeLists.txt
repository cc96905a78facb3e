# Always compiled, so that the compilers and the linters check it.
add_library(cli_static OBJECT runtime.c)
target_compile_options(cli_static PRIVATE -Wconversion)
target_link_libraries(cli_static PRIVATE PkgConfig::OPENSSL)
if(SWARM_SANITIZE OR NOT SWARM_STATIC)
    return()
endif()

if(CMAKE_CROSSCOMPILING)
    set(toolchain --toolchain ${CMAKE_TOOLCHAIN_FILE} -DCMAKE_SYSROOT=${CMAKE_SYSROOT})
endif()
# An upgrade of the system's libcurl means that Debian has a newer source package.
get_filename_component(curl_dir ${SWARM_STATIC_curl} DIRECTORY)
add_custom_command(OUTPUT ${SWARM_STATIC_curl} DEPENDS build-curl ${CURL_LINK_LIBRARIES} VERBATIM
                   COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/build-curl ${curl_dir} ${CMAKE_SYSTEM_PROCESSOR} ${toolchain})
add_custom_target(static_curl DEPENDS ${SWARM_STATIC_curl})

add_executable(swarm-static EXCLUDE_FROM_ALL ../main.c)
add_dependencies(swarm-static static_curl)
target_link_libraries(swarm-static PRIVATE cli_static cli_cmd swarm_version)
target_link_options(swarm-static PRIVATE -static-pie
                    -Wl,--wrap=X509_get_default_cert_file,--wrap=X509_get_default_cert_dir)
set_target_properties(swarm-static PROPERTIES OUTPUT_NAME swarm RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/static
                                              SWARM_PROGRAM ON SWARM_STATIC_CLIENT ON)
swarm_link_map(swarm-static)
