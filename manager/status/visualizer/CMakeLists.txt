# The page is embedded at build time: no file is read at run time.
set(page ${CMAKE_CURRENT_BINARY_DIR}/page.c)
file(GLOB files CONFIGURE_DEPENDS page/*.html page/*.css page/*.js page/*.svg)
add_custom_command(
    OUTPUT ${page}
    COMMAND ${CMAKE_COMMAND} -DOUT=${page} "-DFILES=${files}" -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
    DEPENDS ${files} embed.cmake
    VERBATIM)
swarm_library(manager_visualizer USES swarm_base swarm_rules swarm_log swarm_io swarm_http swarm_proto
    swarm_crypto swarm_json manager_view manager_problems manager_snapshot_policy manager_volume manager_why PkgConfig::JANSSON)
target_sources(manager_visualizer PRIVATE ${page})
