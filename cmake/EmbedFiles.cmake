# Writes a C++ source that holds the files of a directory.
#   cmake -Ddirectory=DIR -Doutput=FILE -P EmbedFiles.cmake
file(GLOB names RELATIVE ${directory} ${directory}/*)
set(entries "")
foreach(name ${names})
  file(READ ${directory}/${name} bytes HEX)
  file(SIZE ${directory}/${name} size)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
  string(APPEND entries "      {\"${name}\", {\"${bytes}\", ${size}}},\n")
endforeach()
file(WRITE ${output} "#include \"metaserver/dashboard/assets.h\"

std::map<std::string, std::string_view> cairn::DashboardAssets() {
  return {
${entries}  };
}
")
