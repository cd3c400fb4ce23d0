// A preloaded library that gives a process the limits of one gp3 volume, by delaying its syncs and its synchronous
// writes. bench/README.md describes the model.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

// Times are in nanoseconds: 3,000 operations per second, 125 MB/s, and 1.5 ms for a sync.
enum { SECOND = 1000000000, PER_OPERATION = SECOND / 3000, PER_BYTE = 8, LATENCY = 1500000 };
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

#define WRAP(type, name, parameters, arguments, dirty, is_synced) \
  type name parameters {                                          \
    static type(*real) parameters;                                \
    if (!real) real = dlsym(RTLD_NEXT, #name);                    \
    int64_t start = now(), bytes = dirty;                         \
    type result = real arguments;                                 \
    if (result >= 0 && is_synced) occupy(start, bytes + result);  \
    return result;                                                \
  }
#define WRITE(name, parameters, arguments) \
  WRAP(ssize_t, name, parameters, arguments, 0, (fcntl(fd, F_GETFL) & (O_DSYNC | O_DIRECT)))

WRAP(int, fsync, (int fd), (fd), dirty_bytes(fd), 1)
WRAP(int, fdatasync, (int fd), (fd), dirty_bytes(fd), 1)
WRITE(write, (int fd, const void *data, size_t size), (fd, data, size))
WRITE(writev, (int fd, const struct iovec *parts, int count), (fd, parts, count))
WRITE(pwrite64, (int fd, const void *data, size_t size, off64_t at), (fd, data, size, at))
WRITE(pwritev64, (int fd, const struct iovec *parts, int count, off64_t at), (fd, parts, count, at))
