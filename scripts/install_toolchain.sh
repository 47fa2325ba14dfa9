#!/usr/bin/env bash
# Installs GCC 16 and CMake 4.4, which neither Debian 12 nor 13 has, from conda-forge. They go to
# /opt/cairn-toolchain, and their commands to /usr/local/bin, where they take precedence over
# Debian's. Needs root and micromamba.
set -euo pipefail

fail() {
  echo "install_toolchain: $*" >&2
  exit 2
}

[ $# -eq 0 ] || fail "usage: scripts/install_toolchain.sh"
[ "$(id -u)" -eq 0 ] || fail "only root can install the toolchain"
command -v micromamba >/dev/null || fail "micromamba is not on the PATH"
for name in c++ g++ cmake cpack ctest; do
  [ ! -e "/usr/local/bin/$name" ] || fail "/usr/local/bin/$name exists; remove it first"
done

prefix=/opt/cairn-toolchain
micromamba create --yes --quiet --root-prefix "$prefix" --prefix "$prefix/gcc" \
  --override-channels --channel conda-forge 'gxx_impl_linux-64=16'
# CMake would find the libraries of an environment that it shares, and so would the compiler.
micromamba create --yes --quiet --root-prefix "$prefix" --prefix "$prefix/cmake" \
  --override-channels --channel conda-forge 'cmake=4.4'

ln -s "$prefix"/cmake/bin/{cmake,cpack,ctest} /usr/local/bin
# The compiler must use Debian's headers and libraries instead of its own.
printf '#!/bin/sh\nexec %s --sysroot=/ "$@"\n' "$prefix/gcc/bin/x86_64-conda-linux-gnu-g++" \
  >/usr/local/bin/g++
chmod 755 /usr/local/bin/g++
ln -s g++ /usr/local/bin/c++
