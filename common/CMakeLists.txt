set(quick base rules crypto rpc)
# In dependency order.
foreach(dir base rules project template metrics tar yaml log conf confine io crypto http json backup rpc tunnel grpc)
    set(SWARM_MODULE_OPTIONS ${SWARM_SMALL})
    if(dir IN_LIST quick)
        set(SWARM_MODULE_OPTIONS)
    endif()
    add_subdirectory(${dir})
endforeach()
