# On a real cluster and an ext4 of their own: needs root, /dev/fuse and a loop device.
set(families exec fcntl_locks flock link tmpfile unlink)
cairn_suite(posix_quick ci 4 COMMAND posix_test.py ${families})
list(TRANSFORM families REPLACE ".+" "--without=\\0.")
cairn_suite(posix_all full 4 COMMAND posix_test.py ${families})
