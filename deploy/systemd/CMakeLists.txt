# What a machine needs besides the programs. Debian keeps these in /usr/lib, whatever the prefix's LIBDIR.
# The units contain the directory of the programs, which is known only at install time: the package uses a different
# prefix than "cmake --install".
file(GLOB units CONFIGURE_DEPENDS *.service *.slice *.target *.timer *.socket *.mount *.path)
foreach(unit ${units})
    install(CODE "set(unit \"${unit}\")
        set(bindir \"\${CMAKE_INSTALL_PREFIX}/${CMAKE_INSTALL_BINDIR}/\")
        file(READ \"\${unit}\" text)
        string(REPLACE \"/usr/bin/swarm\" \"\${bindir}swarm\" text \"\${text}\")
        string(REPLACE \"file:/usr/\" \"file:\${CMAKE_INSTALL_PREFIX}/\" text \"\${text}\")
        get_filename_component(name \"\${unit}\" NAME)
        file(WRITE \"${CMAKE_CURRENT_BINARY_DIR}/units/\${name}\" \"\${text}\")
        file(INSTALL \"${CMAKE_CURRENT_BINARY_DIR}/units/\${name}\"
            DESTINATION \"\${CMAKE_INSTALL_PREFIX}/lib/systemd/system\")")
endforeach()
install(FILES docker.service.conf DESTINATION lib/systemd/system/docker.service.d RENAME swarmd.conf)
install(FILES needrestart.conf DESTINATION /etc/needrestart/conf.d RENAME swarmd.conf)
install(FILES swarm.sysusers DESTINATION lib/sysusers.d RENAME swarm.conf)
install(FILES swarm.tmpfiles DESTINATION lib/tmpfiles.d RENAME swarm.conf)
install(FILES swarmd.conf DESTINATION /etc/swarm)
