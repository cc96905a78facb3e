foreach(dir lib unit sim fuzz bench)
    add_subdirectory(${dir})
endforeach()
