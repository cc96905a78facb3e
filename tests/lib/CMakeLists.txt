# What the tests share. No test of its own lives here.
add_library(test_lib STATIC test_heap.c)
target_include_directories(test_lib PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(test_lib PUBLIC swarm_base PkgConfig::CMOCKA)

add_library(test_arbitrary STATIC test_arbitrary.c)
target_include_directories(test_arbitrary PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(test_arbitrary PUBLIC swarm_base swarm_proto)

add_library(test_skip OBJECT test_skip.c)
target_link_options(test_skip INTERFACE -Wl,--wrap=_skip)
