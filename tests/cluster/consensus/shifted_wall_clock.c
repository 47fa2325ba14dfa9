// Preloaded by clock_test.py. The process reads a wall clock that is ahead of the machine's by the
// seconds in the file $CAIRN_CLOCK_SHIFT, which the test changes while the process runs.
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t* shift_seconds;

__attribute__((constructor)) static void MapShift(void) {
  const int file = open(getenv("CAIRN_CLOCK_SHIFT"), O_RDONLY);
  shift_seconds = mmap(NULL, sizeof(int64_t), PROT_READ, MAP_SHARED, file, 0);
  if (shift_seconds == MAP_FAILED) abort();
  close(file);
}

int clock_gettime(clockid_t id, struct timespec* now) {
  const int result = (int)syscall(SYS_clock_gettime, id, now);
  const int is_wall_clock = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE;
  if (is_wall_clock && shift_seconds != NULL) now->tv_sec += *shift_seconds;
  return result;
}

int gettimeofday(struct timeval* now, void* zone) {
  struct timespec exact;
  const int result = clock_gettime(CLOCK_REALTIME, &exact);
  *now = (struct timeval){exact.tv_sec, exact.tv_nsec / 1000};
  return result;
}

time_t time(time_t* copy) {
  struct timespec exact;
  clock_gettime(CLOCK_REALTIME, &exact);
  if (copy != NULL) *copy = exact.tv_sec;
  return exact.tv_sec;
}
