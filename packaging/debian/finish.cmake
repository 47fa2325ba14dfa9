# Runs after CPack has staged the components. Adds what Debian policy asks of every package.
string(TIMESTAMP date "%a, %d %b %Y %H:%M:%S +0000" UTC)
foreach(part ${CPACK_COMPONENTS_ALL})
  set(root "${CPACK_TEMPORARY_DIRECTORY}/${part}")
  set(doc "${root}/usr/share/doc/cairn-${part}")
  if(part STREQUAL "python")
    set(doc "${root}/usr/share/doc/python3-cairn")
  endif()
  file(COPY "${CMAKE_CURRENT_LIST_DIR}/copyright" DESTINATION "${doc}")
  file(WRITE "${doc}/changelog" "cairn (${CPACK_DEBIAN_PACKAGE_VERSION}) unstable; urgency=medium\n\n"
       "  * The changes are listed in /usr/share/doc/cairn-tools/NEWS.gz.\n\n"
       " -- ${CPACK_PACKAGE_CONTACT}  ${date}\n")
  execute_process(COMMAND gzip -9n "${doc}/changelog" COMMAND_ERROR_IS_FATAL ANY)
  if(part STREQUAL "tools")
    execute_process(COMMAND gzip -9nc "${CMAKE_CURRENT_LIST_DIR}/../../CHANGELOG.md" OUTPUT_FILE "${doc}/NEWS.gz"
                    COMMAND_ERROR_IS_FATAL ANY)
    file(MAKE_DIRECTORY "${root}/etc/cairn/tls" "${root}/etc/needrestart/conf.d")
    file(COPY_FILE "${CMAKE_CURRENT_LIST_DIR}/needrestart.conf" "${root}/etc/needrestart/conf.d/cairn.conf")
  endif()
  # /lib and /sbin are links into /usr. Debian 12 wants packages to name the link, and later releases its target.
  foreach(link lib sbin)
    if(EXISTS "${root}/${link}" AND NOT CPACK_CAIRN_SYSTEM STREQUAL "deb12")
      file(COPY "${root}/${link}" DESTINATION "${root}/usr")
      file(REMOVE_RECURSE "${root}/${link}")
    endif()
  endforeach()
  # Links within /usr must be relative.
  file(GLOB helpers "${root}/usr/sbin/*")
  foreach(helper ${helpers})
    file(READ_SYMLINK "${helper}" program)
    cmake_path(RELATIVE_PATH program BASE_DIRECTORY /usr/sbin)
    file(CREATE_LINK "${program}" "${helper}" SYMBOLIC)
  endforeach()
  file(GLOB programs "${root}/usr/bin/*" "${root}/usr/lib/cairn/gcc/*")
  if(programs)
    execute_process(COMMAND "${CPACK_CAIRN_STRIP}" --remove-section=.comment --remove-section=.note ${programs}
                    COMMAND_ERROR_IS_FATAL ANY)
  endif()
  # The modes must not depend on the builder's umask.
  execute_process(COMMAND chmod -R u=rwX,go=rX,a-s "${root}" COMMAND_ERROR_IS_FATAL ANY)
endforeach()
