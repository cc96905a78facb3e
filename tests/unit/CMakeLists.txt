# Mirrors the source tree. Each folder lists its tests in a CMakeLists.txt of its own.
file(GLOB_RECURSE lists CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(list ${lists})
    get_filename_component(dir ${list} DIRECTORY)
    file(RELATIVE_PATH rel ${CMAKE_CURRENT_SOURCE_DIR} ${dir})
    add_subdirectory(${rel})
endforeach()

# Rules of the tree and of what is built; once is enough, so not with sanitizers.
find_package(Python3 COMPONENTS Interpreter)
if(Python3_FOUND AND NOT SWARM_SANITIZE)
    function(swarm_script_test name)
        add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/${ARGN})
        set_tests_properties(${name} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77 LABELS release)
    endfunction()
    swarm_script_test(test_includes test_includes.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR} ${CMAKE_C_COMPILER})
    swarm_script_test(test_threads test_threads.py ${CMAKE_SOURCE_DIR})
    swarm_script_test(test_format test_format.py c ${CMAKE_SOURCE_DIR})
    swarm_script_test(test_scripts test_format.py shell ${CMAKE_SOURCE_DIR})
    swarm_script_test(test_security_list test_security_list.py ${CMAKE_SOURCE_DIR})
    swarm_script_test(test_pages test_pages.py ${CMAKE_SOURCE_DIR})
    swarm_script_test(test_reference test_reference.py ${CMAKE_SOURCE_DIR} ${CMAKE_BINARY_DIR}/bin)
    swarm_script_test(test_programs test_programs.py ${CMAKE_BINARY_DIR}/bin ${CMAKE_BUILD_TYPE}
                      swarm swarmd swarm-manager swarm-netd swarm-shim swarm-unpack
                      swarm-logger swarm-registry swarm-tls swarm-acme swarm-socket swarm-snapshot)
    if(SWARM_STATIC AND NOT swarm_quickstart)
        swarm_script_test(test_libraries test_libraries.py ${CMAKE_BINARY_DIR})
    endif()
endif()
