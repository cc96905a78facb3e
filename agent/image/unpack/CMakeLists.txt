# What other programs use of this folder: the frames that the program reports, how full a disk may be,
# and the mounts of a partial copy.
add_library(agent_unpack_frame STATIC chmod.c copies.c frame.c room.c)
target_compile_options(agent_unpack_frame PRIVATE -Wconversion)
target_include_directories(agent_unpack_frame PUBLIC ${CMAKE_SOURCE_DIR})
target_link_libraries(agent_unpack_frame PUBLIC swarm_io swarm_base)

swarm_library(agent_unpack EXCLUDE main.c chmod.c copies.c frame.c room.c
              USES agent_unpack_frame agent_sandbox_core swarm_pax swarm_crypto swarm_io swarm_base PkgConfig::ARCHIVE PkgConfig::ZLIB PkgConfig::ZSTD swarm_confine)
swarm_program(swarm-unpack SOURCES main.c USES agent_unpack)
