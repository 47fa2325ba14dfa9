// Preloaded into the servers of the damage matrix. A regular file with the sticky bit stands for one
// on bad sectors: reading or syncing it fails with EIO, and a file that replaces it is sound.
#include <errno.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

static int Fails(int descriptor) {
  struct stat status;
  if (fstat(descriptor, &status) != 0 || !S_ISREG(status.st_mode)) return 0;
  if ((status.st_mode & S_ISVTX) == 0) return 0;
  errno = EIO;
  return 1;
}

ssize_t pread(int descriptor, void* buffer, size_t bytes, off_t offset) {
  return Fails(descriptor) ? -1 : syscall(SYS_pread64, descriptor, buffer, bytes, offset);
}

int fsync(int descriptor) {
  return Fails(descriptor) ? -1 : (int)syscall(SYS_fsync, descriptor);
}

int fdatasync(int descriptor) {
  return Fails(descriptor) ? -1 : (int)syscall(SYS_fdatasync, descriptor);
}
