# `cmake --install` and the Debian packages. Both need only the target `programs` to be built.
find_package(Python3 COMPONENTS Interpreter REQUIRED)
add_custom_target(programs DEPENDS cairn cairn-metaserver cairn-chunkserver cairn-fuse)

set(CAIRN_PACKAGE_MAINTAINER "Cairn project <packages@cairn.invalid>" CACHE STRING
    "The Maintainer field of the Debian packages; set it if you distribute them")

# All programs share one directory, because `cairn` starts the others from its own.
install(TARGETS cairn RUNTIME DESTINATION bin COMPONENT tools)
install(TARGETS cairn-metaserver cairn-chunkserver RUNTIME DESTINATION bin COMPONENT server)
install(TARGETS cairn-fuse RUNTIME DESTINATION bin COMPONENT client)
# One level higher, CPack would take them for public libraries and have dpkg run ldconfig.
foreach(library libgcc_s.so.1 libstdc++.so.6)
  cairn_find_in_gcc(path ${library})
  install(FILES ${path} DESTINATION lib/cairn/gcc RENAME ${library} COMPONENT tools)
endforeach()
install(FILES systemd/sysusers.conf DESTINATION lib/sysusers.d RENAME cairn.conf COMPONENT server)
install(FILES systemd/tmpfiles.conf DESTINATION lib/tmpfiles.d RENAME cairn.conf COMPONENT server)
install(DIRECTORY ../docs/ DESTINATION share/doc/cairn-tools COMPONENT tools FILES_MATCHING PATTERN *.md PATTERN *.png)
install(DIRECTORY ../monitoring/prometheus/ DESTINATION share/cairn COMPONENT server)
install(DIRECTORY ../python/cairn DESTINATION lib/python3/dist-packages COMPONENT python
        FILES_MATCHING PATTERN *.py PATTERN py.typed PATTERN __pycache__ EXCLUDE)
install(DIRECTORY ../examples DESTINATION share/doc/python3-cairn USE_SOURCE_PERMISSIONS COMPONENT python
        FILES_MATCHING PATTERN *.py PATTERN __pycache__ EXCLUDE)

# The other files depend on the prefix or on the built `cairn`, so they are made while installing.
function(cairn_install_generated component)
  install(CODE "
    set(component ${component})
    set(version ${PROJECT_VERSION})
    set(cairn [[$<TARGET_FILE:cairn>]])
    set(python [[${Python3_EXECUTABLE}]])
    set(build [[${CMAKE_CURRENT_BINARY_DIR}]])
    include([[${CMAKE_CURRENT_SOURCE_DIR}/install.cmake]])" COMPONENT ${component} ${ARGN})
endfunction()
cairn_install_generated(tools)
cairn_install_generated(server)
cairn_install_generated(client)
cairn_install_generated(mount-helpers EXCLUDE_FROM_ALL)

# Builds with fault injection or sanitizers are never packaged.
if(CAIRN_FAULTS OR CAIRN_SANITIZE)
  file(REMOVE ${CMAKE_BINARY_DIR}/CPackConfig.cmake)
else()
  include(debian/packages.cmake)
endif()
