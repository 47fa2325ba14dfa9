# Writes a C++ source that holds the files of a directory, and the manual's pages as manual/*.
#   cmake -Ddirectory=DIR -Dmanual=DIR -Doutput=FILE -P EmbedFiles.cmake
file(GLOB names RELATIVE ${directory} ${directory}/*)
file(GLOB_RECURSE pages RELATIVE ${manual} ${manual}/*.md)
list(TRANSFORM pages PREPEND manual/)
set(entries "")
foreach(name ${names} ${pages})
  set(path ${directory}/${name})
  if(name MATCHES "^manual/(.*)")
    set(path ${manual}/${CMAKE_MATCH_1})
  endif()
  file(READ ${path} bytes HEX)
  file(SIZE ${path} size)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND entries "      {\"${name}\", {\"${bytes}\", ${size}}},\n")
endforeach()
file(WRITE ${output} "#include \"metaserver/api/dashboard/assets.h\"

std::map<std::string, std::string_view> cairn::DashboardAssets() {
  return {
${entries}  };
}
")
