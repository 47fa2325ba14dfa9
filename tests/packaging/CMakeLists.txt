# Cairn as it is installed.
cairn_suite(packaging_install ci 3 COMMAND install_test.py)
cairn_suite(packaging_defaults ci 2 COMMAND defaults_test.py)
# Each installation rewrites install_manifest.txt in the build directory.
set_tests_properties(packaging_install packaging_defaults PROPERTIES RESOURCE_LOCK install_manifest)

# These download a Debian system and build packages or programs.
foreach(name debs dependencies services source_build)
  cairn_suite(packaging_${name} nightly ALONE ON_HOST COMMAND ${name}_test.py)
endforeach()
