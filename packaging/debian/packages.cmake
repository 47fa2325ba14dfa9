# The settings of CPack: one Debian package for each component.
set(CPACK_GENERATOR DEB)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_COMPONENTS_ALL tools server client python)
set(CPACK_VERBATIM_VARIABLES ON)
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR}/packages)
set(CPACK_PACKAGE_CONTACT ${CAIRN_PACKAGE_MAINTAINER})
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_CURRENT_LIST_DIR}/finish.cmake)
set(CPACK_CAIRN_STRIP ${CMAKE_STRIP})
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
set(CPACK_DEBIAN_PACKAGE_SOURCE cairn)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_PACKAGE_SHLIBDEPS_PRIVATE_DIRS ${CMAKE_BUILD_RPATH})
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

# The programs need the libraries of the release that they were built on, so the version names it: 0.3.0+deb13.
cmake_host_system_information(RESULT system QUERY DISTRIB_ID)
cmake_host_system_information(RESULT release QUERY DISTRIB_VERSION_ID)
string(REGEX REPLACE "^debian$" deb system "${system}")
string(REGEX REPLACE "[^a-z0-9.]" "" CPACK_CAIRN_SYSTEM "${system}${release}")
set(CPACK_DEBIAN_PACKAGE_VERSION ${PROJECT_VERSION}+${CPACK_CAIRN_SYSTEM})

set(about "Cairn is a distributed file system that keeps several copies of each file on
different machines and is mounted through FUSE.")
set(CPACK_DEBIAN_TOOLS_DESCRIPTION "distributed file system (command line)\n${about}\n
This package contains the cairn command and the manual.")
set(CPACK_DEBIAN_SERVER_DESCRIPTION "distributed file system (servers)\n${about}\n
This package contains the metaserver, the chunkserver and their systemd units.")
set(CPACK_DEBIAN_CLIENT_DESCRIPTION "distributed file system (FUSE client)\n${about}\n
This package contains the FUSE client and the helpers for mount and umount.")
set(CPACK_DEBIAN_PYTHON_DESCRIPTION "distributed file system (Python module)\n${about}\n
This package contains the module for transactions, locks, queues and changes.")

set(tools "cairn-tools (= ${CPACK_DEBIAN_PACKAGE_VERSION})")
set(CPACK_DEBIAN_TOOLS_PACKAGE_CONTROL_EXTRA ${CMAKE_CURRENT_LIST_DIR}/conffiles)
set(CPACK_DEBIAN_CLIENT_PACKAGE_DEPENDS "${tools}, fuse3")
set(CPACK_DEBIAN_SERVER_PACKAGE_DEPENDS "${tools}, tzdata, systemd | systemd-sysusers, systemd | systemd-tmpfiles")
set(CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA postinst prerm postrm)
list(TRANSFORM CPACK_DEBIAN_SERVER_PACKAGE_CONTROL_EXTRA PREPEND ${CMAKE_CURRENT_LIST_DIR}/server/)

# The module needs only a mount, which in a container is the host's.
set(CPACK_DEBIAN_PYTHON_PACKAGE_NAME python3-cairn)
set(CPACK_DEBIAN_PYTHON_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_PYTHON_PACKAGE_SECTION python)
set(CPACK_DEBIAN_PYTHON_PACKAGE_SHLIBDEPS OFF)
set(CPACK_DEBIAN_PYTHON_PACKAGE_DEPENDS "python3:any (>= 3.11~)")
set(CPACK_DEBIAN_PYTHON_PACKAGE_SUGGESTS cairn-client)
set(CPACK_DEBIAN_PYTHON_PACKAGE_CONTROL_EXTRA postinst prerm)
list(TRANSFORM CPACK_DEBIAN_PYTHON_PACKAGE_CONTROL_EXTRA PREPEND ${CMAKE_CURRENT_LIST_DIR}/python/)
include(CPack)
