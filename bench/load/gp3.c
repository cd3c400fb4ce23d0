// A preloaded library that gives a process the limits of one gp3 volume, by delaying its syncs, its synchronous
// writes and its reads of old data. bench/README.md describes the model.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

// Times are in nanoseconds: 3,000 operations per second, and 1.5 ms for a sync.
enum { SECOND = 1000000000, PER_OPERATION = SECOND / 3000, PER_BYTE = 1000 / MB_PER_SECOND, LATENCY = 1500000 };
enum { OPERATION_BYTES = 256 << 10, TURN_BYTES = 1 << 20, CACHESTAT = 451 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static int64_t operations_end, bytes_end;

static int64_t now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec * SECOND + time.tv_nsec;
}

// A large sync queues in turns, so that the syncs of other threads can pass between them.
static void occupy(int64_t start, int64_t bytes) {
  int64_t end = start;
  do {
    int64_t turn = MIN(bytes, TURN_BYTES);
    bytes -= turn;
    pthread_mutex_lock(&lock);
    // The last turn includes one operation for the file system's metadata.
    operations_end = MAX(operations_end, end) + (howmany(turn, OPERATION_BYTES) + (bytes == 0)) * PER_OPERATION;
    bytes_end = MAX(bytes_end, end) + turn * PER_BYTE;
    end = MAX(MAX(operations_end, bytes_end), start + LATENCY);
    pthread_mutex_unlock(&lock);
    struct timespec time = {end / SECOND, end % SECOND};
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, NULL) == EINTR) {}
  } while (bytes > 0);
}

static int64_t dirty_bytes(int fd) {
  uint64_t whole_file[2] = {0}, pages[5] = {0};
  if (syscall(CACHESTAT, fd, whole_file, pages, 0) != 0 && errno == ENOSYS) {
    fputs("the model of gp3 needs Linux 6.5 or later\n", stderr);
    _exit(1);
  }
  return pages[1] * getpagesize();
}

// The page cache is assumed to hold the end of each file.
static int is_old(int fd, off64_t at) {
  struct stat64 file;
  return fstat64(fd, &file) == 0 && file.st_size - at > CACHED_MB * 1000000LL;
}

#define WRAP(type, name, parameters, arguments, dirty, uses_disk) \
  type name parameters {                                          \
    static type(*real) parameters;                                \
    if (!real) real = dlsym(RTLD_NEXT, #name);                    \
    int64_t start = now(), bytes = dirty;                         \
    type result = real arguments;                                 \
    if (result >= 0 && uses_disk) occupy(start, bytes + result);  \
    return result;                                                \
  }
#define WRITE(name, parameters, arguments) \
  WRAP(ssize_t, name, parameters, arguments, 0, (fcntl(fd, F_GETFL) & (O_DSYNC | O_DIRECT)))

WRAP(int, fsync, (int fd), (fd), dirty_bytes(fd), 1)
WRAP(int, fdatasync, (int fd), (fd), dirty_bytes(fd), 1)
WRAP(ssize_t, pread64, (int fd, void *data, size_t size, off64_t at), (fd, data, size, at), 0, is_old(fd, at))
WRAP(ssize_t, sendfile64, (int to, int fd, off64_t *at, size_t size), (to, fd, at, size), 0, at && is_old(fd, *at))
WRITE(write, (int fd, const void *data, size_t size), (fd, data, size))
WRITE(writev, (int fd, const struct iovec *parts, int count), (fd, parts, count))
WRITE(pwrite64, (int fd, const void *data, size_t size, off64_t at), (fd, data, size, at))
WRITE(pwritev64, (int fd, const struct iovec *parts, int count, off64_t at), (fd, parts, count, at))
