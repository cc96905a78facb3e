# Two libraries: what the shim needs too, without an event loop, and the agent's side.
set(core caps.c cgroup.c cgroup_dev.c cgroup_kill.c cgroup_v1.c cgroup_v2.c inroot.c log_seek.c logfile.c mounts.c
         mounts_copy.c mounts_files.c mounts_fs.c mounts_image.c mounts_std.c process.c rootfs.c
         rootfs_features.c ulimit.c user.c userns.c wire.c)
add_library(agent_sandbox_core STATIC ${core})
target_compile_options(agent_sandbox_core PRIVATE -Wconversion)
target_include_directories(agent_sandbox_core PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(agent_sandbox_core PUBLIC swarm_proto swarm_base)

swarm_library(agent_sandbox EXCLUDE ${core}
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
