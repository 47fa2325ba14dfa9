# Needs root and Debian's user-mode-linux, and is reported as skipped without them.
cairn_suite(old_kernel nightly ALONE ON_HOST TIMEOUT 2400 COMMAND old_kernel_test.py)
