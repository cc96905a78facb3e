add_subdirectory(core)

swarm_library(agent_sandbox
              USES agent_sandbox_core swarm_io swarm_log PkgConfig::UV PkgConfig::SECCOMP
                   PkgConfig::JANSSON Threads::Threads)

# The default profiles as C strings.
function(embed_profile name file)
    set(profile ${CMAKE_SOURCE_DIR}/deploy/${file})
    set(profile_c ${CMAKE_CURRENT_BINARY_DIR}/${name}.c)
    add_custom_command(OUTPUT ${profile_c} DEPENDS ${profile} ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake
        COMMAND ${CMAKE_COMMAND} -DIN=${profile} -DOUT=${profile_c} -DNAME=${name}
                -P ${CMAKE_CURRENT_SOURCE_DIR}/embed.cmake)
    target_sources(agent_sandbox PRIVATE ${profile_c})
endfunction()
embed_profile(seccomp_default_json seccomp/default.json)
embed_profile(apparmor_default_text apparmor/swarm-default)
