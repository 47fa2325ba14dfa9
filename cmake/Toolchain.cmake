# Compiler, linker and warnings. A missing accelerator only costs time, so none is required.

# Every build uses the standard library of GCC. By itself, clang would take that of Debian's older g++.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(CAIRN_GCC ${CMAKE_CXX_COMPILER})
else()
  find_program(CAIRN_GCC NAMES g++-16 g++ REQUIRED DOC "The g++ whose standard library clang uses")
endif()
execute_process(COMMAND ${CAIRN_GCC} -dumpfullversion OUTPUT_VARIABLE gcc_version OUTPUT_STRIP_TRAILING_WHITESPACE
                COMMAND_ERROR_IS_FATAL ANY)
if(gcc_version VERSION_LESS 16)
  message(FATAL_ERROR "Cairn needs GCC 16 or later, but ${CAIRN_GCC} is ${gcc_version}. "
                      "Put a newer g++ on the PATH or in CXX, and remove ${CMAKE_BINARY_DIR}.")
endif()
# Sets VARIABLE to the real path of a file that comes with GCC.
function(cairn_find_in_gcc variable name)
  execute_process(COMMAND ${CAIRN_GCC} -print-file-name=${name} OUTPUT_VARIABLE path OUTPUT_STRIP_TRAILING_WHITESPACE
                  COMMAND_ERROR_IS_FATAL ANY)
  file(REAL_PATH ${path} ${variable})
  return(PROPAGATE ${variable})
endfunction()
cairn_find_in_gcc(libgcc libgcc.a)
cmake_path(GET libgcc PARENT_PATH gcc_directory)
# The system's libstdc++ may be older than this one, so the programs are installed with a copy (decision 0074).
cairn_find_in_gcc(libstdcxx libstdc++.so.6)
cmake_path(GET libstdcxx PARENT_PATH CMAKE_BUILD_RPATH)
set(CMAKE_INSTALL_RPATH $ORIGIN/../lib/cairn/gcc)
add_compile_options(-Wno-cpp)  # Debian's Abseil includes <ciso646>, which libstdc++ warns about.
# clang 22 refuses the compile-time checks of format strings in fmt 10. g++ runs them.
set(CAIRN_CLANG_OPTIONS --gcc-install-dir=${gcc_directory} -DFMT_CONSTEVAL=)
file(WRITE ${CMAKE_BINARY_DIR}/clang_options "${CAIRN_CLANG_OPTIONS}\n")  # for scripts/lint.sh
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(${CAIRN_CLANG_OPTIONS})
  add_link_options(--gcc-install-dir=${gcc_directory})
endif()

set(CMAKE_CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/cmake/compile.sh)
# Objects do not name the checkout: packages carry no such path, and checkouts share one cache.
add_compile_options(-ffile-prefix-map=${CMAKE_SOURCE_DIR}/=)

# One compiler takes up to 2.5 GiB, so a machine with many cores and little memory runs fewer of them.
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
math(EXPR compilers "(${memory_mib} + 1024) / 2560")
if(compilers LESS 1)
  set(compilers 1)
endif()
set_property(GLOBAL PROPERTY JOB_POOLS compilers=${compilers})
set(CMAKE_JOB_POOL_COMPILE compilers)

find_program(MOLD_PROGRAM mold)
find_program(LLD_PROGRAM ld.lld)
if(MOLD_PROGRAM)
  add_link_options(-fuse-ld=mold)
elseif(LLD_PROGRAM)
  add_link_options(-fuse-ld=lld)
endif()

set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)

set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -gline-tables-only -fno-omit-frame-pointer")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O2 -g1 -fno-omit-frame-pointer")
  string(REPLACE "-gline-tables-only" "-g1" CMAKE_CXX_FLAGS_DEBUG "${CMAKE_CXX_FLAGS_DEBUG}")
endif()

if(CAIRN_SANITIZE)
  # Without the checks whose code takes as long to compile as all others together; what they find in
  # our tests a bad access finds as well.
  add_compile_options(-fsanitize=${CAIRN_SANITIZE} -fno-sanitize=null,alignment,object-size,vptr
                      -fno-sanitize-recover=all -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${CAIRN_SANITIZE})
  include_directories(SYSTEM ${CMAKE_SOURCE_DIR}/cmake/sanitized)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang" AND CAIRN_SANITIZE MATCHES address)
    add_compile_definitions(__SANITIZE_ADDRESS__)  # g++ defines it by itself.
  endif()
endif()

if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(-fpch-preprocess)  # lets ccache see through the precompiled header
  # g++ then collects no garbage below 800 MB, which saves 5 % of the time of a small target.
  set(CAIRN_GCC_HEAP --param=ggc-min-heapsize=400000)
  add_compile_options(${CAIRN_GCC_HEAP})
  add_link_options(-fno-link-libatomic)  # Debian 13's mold cannot parse its linker script, and nothing needs it.
else()
  # CMake would pass the header's path behind -Xclang, where ccache takes each checkout for another.
  set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -include <PCH_HEADER>)
endif()

# For our own code only; generated code is compiled without. A newer compiler may find more to warn of, so warnings stop
# no build: the test `no_warnings` fails instead. The exception is a missing row in a table of RPCs or commands.
# g++ is the judge of conversions and shadowed names, but only clang checks which lock guards what.
set(CAIRN_CLANG_WARNINGS -Wall -Wthread-safety -Werror=switch)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(CAIRN_WARNINGS ${CAIRN_CLANG_WARNINGS})
else()
  set(CAIRN_WARNINGS -Wall -Wextra -Wshadow -Wconversion -Werror=switch)
endif()
