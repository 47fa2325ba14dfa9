# Every library the project uses, as a target. Traps found by trying are noted where they bite.
find_package(PkgConfig REQUIRED)

function(cairn_require found package)
  if(NOT ${found})
    message(FATAL_ERROR "missing library: apt-get install ${package} (or run scripts/install_packages.sh)")
  endif()
endfunction()

find_package(OpenSSL)
cairn_require(OPENSSL_FOUND libssl-dev)
find_package(Protobuf)  # Debian 12 ships no CMake config for protobuf: module mode.
cairn_require(Protobuf_FOUND "libprotobuf-dev protobuf-compiler")
# gRPC's shared library links RE2 already. Without this target gRPC would ask pkg-config about it, which takes most of a
# minute on Debian 13 and adds -pthread, which the precompiled header was made without.
add_library(re2::re2 INTERFACE IMPORTED)
find_package(gRPC CONFIG QUIET)
cairn_require(gRPC_FOUND "libgrpc++-dev protobuf-compiler-grpc")
find_package(absl CONFIG QUIET)
cairn_require(absl_FOUND libabsl-dev)
find_package(spdlog CONFIG QUIET)
cairn_require(spdlog_FOUND libspdlog-dev)
find_package(CLI11 CONFIG QUIET)
cairn_require(CLI11_FOUND libcli11-dev)
find_package(nlohmann_json CONFIG QUIET)
cairn_require(nlohmann_json_FOUND nlohmann-json3-dev)
find_package(tomlplusplus CONFIG QUIET)
cairn_require(tomlplusplus_FOUND libtomlplusplus-dev)
find_package(leveldb CONFIG QUIET)
cairn_require(leveldb_FOUND libleveldb-dev)
# The packaged target names -lsnappy, which libleveldb-dev does not depend on; the shared library links it already.
set_target_properties(leveldb::leveldb PROPERTIES INTERFACE_LINK_LIBRARIES "")
find_package(GTest CONFIG QUIET)  # Only the tests need it.
find_package(prometheus-cpp CONFIG QUIET)
cairn_require(prometheus-cpp_FOUND prometheus-cpp-dev)

find_library(HTTP_PARSER_LIBRARY http_parser)
cairn_require(HTTP_PARSER_LIBRARY libhttp-parser-dev)
pkg_check_modules(ZLIB QUIET IMPORTED_TARGET zlib)
cairn_require(ZLIB_FOUND zlib1g-dev)
pkg_check_modules(ISAL QUIET IMPORTED_TARGET libisal)
cairn_require(ISAL_FOUND libisal-dev)
pkg_check_modules(FUSE3 QUIET IMPORTED_TARGET fuse3)
cairn_require(FUSE3_FOUND libfuse3-dev)
pkg_check_modules(SYSTEMD QUIET IMPORTED_TARGET libsystemd)
cairn_require(SYSTEMD_FOUND libsystemd-dev)

# The servers and the mount allocate many small messages, which costs a fifth of their time with glibc's malloc.
# The sanitizers bring an allocator of their own.
add_library(cairn_allocator INTERFACE)
if(NOT CAIRN_SANITIZE)
  pkg_check_modules(JEMALLOC QUIET IMPORTED_TARGET jemalloc)
  cairn_require(JEMALLOC_FOUND libjemalloc-dev)
  target_link_libraries(cairn_allocator INTERFACE PkgConfig::JEMALLOC)
endif()

find_path(ASIO_INCLUDE_DIR asio.hpp)
cairn_require(ASIO_INCLUDE_DIR libasio-dev)
add_library(cairn_asio INTERFACE)
target_include_directories(cairn_asio SYSTEM INTERFACE ${ASIO_INCLUDE_DIR})
target_compile_definitions(cairn_asio INTERFACE ASIO_STANDALONE ASIO_NO_DEPRECATED)
target_link_libraries(cairn_asio INTERFACE Threads::Threads)
