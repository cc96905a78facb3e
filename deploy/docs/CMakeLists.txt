# Installs README.md, the manual in docs/, and the pages that keep the names of earlier versions working.
# The installed tree has no source, so a link that leaves the manual becomes the path of its target.
set(docdir share/doc/swarmd)

# @folder is where the page is in the source tree. @outside matches the link targets that are not installed.
function(swarm_install_page folder name outside destination)
    set(source ${CMAKE_SOURCE_DIR}/${folder}/${name})
    set(staged ${CMAKE_CURRENT_BINARY_DIR}/${destination}/${name})
    set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
    file(READ ${source} text)
    string(REGEX MATCHALL "\\]\\((${outside})[^)]*\\)" links "${text}")
    # CMake does not split a list inside unbalanced square brackets.
    string(REPLACE "](" "" links "${links}")
    string(REPLACE ")" "" links "${links}")
    foreach(link ${links})
        get_filename_component(target /${folder}/${link} ABSOLUTE)
        string(SUBSTRING ${target} 1 -1 target)
        string(REGEX REPLACE "\\[([^]]*)\\]\\(${link}\\)" "\\1 (`${target}` in the source)" text "${text}")
    endforeach()
    string(REPLACE "](deploy/docs/" "](docs/" text "${text}")
    string(REGEX REPLACE "<!--[^\n]*-->\n" "" text "${text}")
    file(WRITE ${staged} "${text}")
    install(FILES ${staged} DESTINATION ${destination})
endfunction()

swarm_install_page(. README.md "common/|tests/" ${docdir})
file(GLOB pages RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS *.md)
foreach(page ${pages})
    swarm_install_page(deploy/docs ${page} "\\.\\./" ${docdir}/docs)
endforeach()
install(FILES visualizer.png DESTINATION ${docdir}/docs)
install(FILES ../ADMIN.md ../DATA.md ../ISOLATION.md ../MOVING.md ${CMAKE_SOURCE_DIR}/LICENSE DESTINATION ${docdir})
