# In dependency order.
foreach(dir base spec render client adopt doctor status provision yaml schema stackfile composefile project buildkit cmd deploy)
    add_subdirectory(${dir})
endforeach()
swarm_program(swarm SOURCES main.c USES cli_cmd)
if(NOT SWARM_CLIENT_ONLY)
    add_subdirectory(static)
endif()

# swarm-manual generates the man pages of "swarm" from the same tables as its help.
add_executable(swarm-manual manual.c)
target_include_directories(swarm-manual PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(swarm-manual PRIVATE cli_cmd)
foreach(page swarm swarm-address swarm-alert swarm-builder swarm-cert swarm-compose swarm-config swarm-container
             swarm-context swarm-https swarm-image swarm-network swarm-node swarm-plugin swarm-route swarm-secret
             swarm-service swarm-snapshot swarm-stack swarm-system swarm-volume)
    swarm_printed(${page}.1 man/man1 swarm-manual ${page})
endforeach()
swarm_printed(swarm bash-completion/completions swarm completion bash)
swarm_printed(_swarm zsh/site-functions swarm completion zsh)
swarm_printed(swarm.fish fish/vendor_completions.d swarm completion fish)
