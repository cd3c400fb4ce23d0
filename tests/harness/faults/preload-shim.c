/*
 * Preloaded into a node's process. It delays or fails syncs, skews the wall clock, and traces which data was
 * synced, so that a power loss can be simulated on the files after a kill.
 *
 * NARU_CHAOS_CONTROL  a file of six 32-bit numbers: 1 = every sync fails with EIO; additional milliseconds of a sync,
 *                     or -1 while syncs hang;
 *                     milliseconds that the wall clock is ahead. The monotonic clock is not changed; the inode of
 *                     a file whose byte at position 500,000 cannot be read; 1 = such a read hangs instead of failing;
 *                     additional milliseconds of a read at a position
 * NARU_CHAOS_DATA     the directory whose files are traced
 * NARU_CHAOS_TRACE    a directory for the file `events` (see power-loss.ts) and for a hard link to every traced file
 */
#define _GNU_SOURCE
#undef _FORTIFY_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct control {
  volatile int32_t fails;
  volatile int32_t delay_ms;
  volatile int32_t clock_ahead_ms;
  volatile int32_t unreadable_inode;
  volatile int32_t read_hangs;
  volatile int32_t read_delay_ms;
};

static struct control *control;
static char data[PATH_MAX];
static int trace = -1, events = -1;
/* Makes a change and its event one step, so that the events have the order of the changes in all threads. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static long long next_order;

struct event {
  const char *kind;
  long long order, inode, position;
  size_t length;
  char *bytes;
};

#define PATH_OF(name, fd) char name[32]; snprintf(name, sizeof name, "/proc/self/fd/%d", fd)

static void emit(struct event event) {
  char head[128];
  size_t length = sprintf(head, "%s %lld %lld %lld %zu\n", event.kind, event.order, event.inode, event.position, event.length);
  struct iovec parts[] = {{head, length}, {event.bytes, event.length}};
  if (pwritev2(events, parts, 2, -1, 0) != (ssize_t)(length + event.length)) abort();
  free(event.bytes);
}

static int is_traced(int fd) {
  struct stat file;
  if (events < 0 || fstat(fd, &file) != 0 || !(S_ISREG(file.st_mode) || S_ISDIR(file.st_mode))) return 0;
  char path[PATH_MAX] = "";
  PATH_OF(link, fd);
  size_t end = strlen(data);
  return readlink(link, path, sizeof path - 1) > 0 && strncmp(path, data, end) == 0 && (!path[end] || path[end] == '/');
}

/* Keeps an inode alive, so that a removal can be undone and no other file gets its number. */
static struct stat keep(int fd) {
  struct stat file;
  char name[32];
  if (fstat(fd, &file) != 0) abort();
  sprintf(name, "%lld", (long long)file.st_ino);
  PATH_OF(link, fd);
  if (linkat(AT_FDCWD, link, trace, name, AT_SYMLINK_FOLLOW) == 0 || errno == EEXIST) return file;
  /* A directory or a removed file cannot be linked, so it stays open instead. */
  if (mknodat(trace, name, S_IFREG | 0644, 0) != 0 || openat(AT_FDCWD, link, O_PATH | O_CLOEXEC) < 0) abort();
  return file;
}

/* The size of a file or the entries of a directory. With `is_deep`, everything below it is emitted as well. */
static struct event state_of(const char *kind, int fd, int is_deep) {
  struct stat file = keep(fd);
  struct event event = {kind, next_order++, file.st_ino, file.st_size, 0, NULL};
  if (!S_ISDIR(file.st_mode)) return event;
  DIR *directory = fdopendir(openat(fd, ".", O_RDONLY | O_CLOEXEC));
  if (directory == NULL) abort();
  FILE *list = open_memstream(&event.bytes, &event.length);
  for (struct dirent *entry; (entry = readdir(directory)) != NULL;) {
    if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0) continue;
    int child = openat(fd, entry->d_name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (child < 0) continue;
    file = keep(child);
    if (S_ISREG(file.st_mode) || S_ISDIR(file.st_mode)) {
      fprintf(list, "%c %lld %s/", S_ISDIR(file.st_mode) ? 'd' : 'f', (long long)file.st_ino, entry->d_name);
      if (is_deep) emit(state_of(kind, child, 1));
    }
    close(child);
  }
  closedir(directory);
  fclose(list);
  return event;
}

/* The part of a range that exists in the file. */
static struct event range_of(const char *kind, int fd, off_t from, off_t length) {
  struct stat file = keep(fd);
  struct event event = {kind, next_order++, file.st_ino, from, 0, NULL};
  if (length > file.st_size - from) length = file.st_size - from;
  if (length <= 0) return event;
  /* The node's descriptor may be write-only. */
  PATH_OF(link, fd);
  int reader = openat(AT_FDCWD, link, O_RDONLY | O_CLOEXEC);
  event.bytes = malloc(event.length = length);
  if (pread(reader, event.bytes, length, from) != length) abort();
  close(reader);
  return event;
}

__attribute__((constructor)) static void set_up(void) {
  const char *control_path = getenv("NARU_CHAOS_CONTROL");
  const char *trace_path = getenv("NARU_CHAOS_TRACE");
  if (control_path != NULL) {
    int fd = open(control_path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0) {
      void *page = mmap(NULL, sizeof(struct control), PROT_READ, MAP_SHARED, fd, 0);
      if (page != MAP_FAILED) control = page;
      close(fd);
    }
  }
  if (trace_path == NULL) return;
  mkdir(trace_path, 0755);
  trace = open(trace_path, O_PATH | O_CLOEXEC);
  events = openat(trace, "events", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
  if (events < 0 || realpath(getenv("NARU_CHAOS_DATA"), data) == NULL) abort();
  next_order = lseek(events, 0, SEEK_END);
  /* Whatever exists when the machine is switched on is on its disk. */
  if (next_order == 0) emit(state_of("synced", open(data, O_PATH | O_CLOEXEC), 1));
}

/* Delays or fails a sync. Its event counts only if the sync succeeds before the process is killed. */
static int finish_sync(int result, struct event event) {
  if (result == 0 && control != NULL) {
    while (control->delay_ms < 0) usleep(10000);
    int delay_ms = control->delay_ms;
    if (delay_ms > 0) nanosleep(&(struct timespec){delay_ms / 1000, delay_ms % 1000 * 1000000L}, NULL);
    if (control->fails) {
      errno = EIO;
      result = -1;
    }
  }
  if (result != 0 || event.kind == NULL) {
    free(event.bytes);
    return result;
  }
  pthread_mutex_lock(&lock);
  emit(event);
  pthread_mutex_unlock(&lock);
  return 0;
}

static int sync_through(int fd, long call) {
  struct event event = {0};
  /* The state is read first, because a sync does not cover changes that are made while it runs. */
  if (is_traced(fd)) {
    pthread_mutex_lock(&lock);
    event = state_of("synced", fd, 0);
    pthread_mutex_unlock(&lock);
  }
  return finish_sync(syscall(call, fd), event);
}

int fsync(int fd) { return sync_through(fd, SYS_fsync); }
int fdatasync(int fd) { return sync_through(fd, SYS_fdatasync); }

/* A position of -1 is the current position of the descriptor. */
static ssize_t write_through(int fd, const struct iovec *parts, int count, off_t position) {
  int flags = fcntl(fd, F_GETFL);
  struct event event = {0};
  ssize_t written;
  if (is_traced(fd)) {
    pthread_mutex_lock(&lock);
    off_t from = flags & O_APPEND ? keep(fd).st_size : position < 0 ? lseek(fd, 0, SEEK_CUR) : position;
    off_t length = 0;
    for (int i = 0; i < count; i++) length += parts[i].iov_len;
    emit(range_of("replaced", fd, from, length));
    written = pwritev2(fd, parts, count, position, 0);
    if (written > 0 && flags & O_DSYNC) event = range_of("written", fd, from, written);
    pthread_mutex_unlock(&lock);
  } else {
    written = pwritev2(fd, parts, count, position, 0);
  }
  return written > 0 && flags & O_DSYNC && finish_sync(0, event) != 0 ? -1 : written;
}

ssize_t writev(int fd, const struct iovec *parts, int count) { return write_through(fd, parts, count, -1); }
ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t at) { return write_through(fd, parts, count, at); }
ssize_t write(int fd, const void *bytes, size_t length) { return pwrite(fd, bytes, length, -1); }
ssize_t pwrite(int fd, const void *bytes, size_t length, off_t at) {
  return write_through(fd, &(struct iovec){(void *)bytes, length}, 1, at);
}

ssize_t pread(int fd, void *bytes, size_t length, off_t at) {
  const off_t sector = 500000;
  struct stat file;
  if (control != NULL && control->read_delay_ms > 0) usleep(1000 * control->read_delay_ms);
  if (control == NULL || control->unreadable_inode == 0 || at > sector || at + (off_t)length <= sector ||
      fstat(fd, &file) != 0 || (int32_t)file.st_ino != control->unreadable_inode)
    return syscall(SYS_pread64, fd, bytes, length, at);
  while (control->read_hangs) sleep(1);
  errno = EIO;
  return -1;
}

int ftruncate(int fd, off_t size) {
  if (!is_traced(fd)) return syscall(SYS_ftruncate, fd, size);
  pthread_mutex_lock(&lock);
  emit(range_of("replaced", fd, size, INT64_MAX));
  int result = syscall(SYS_ftruncate, fd, size);
  pthread_mutex_unlock(&lock);
  return result;
}

int open(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  mode_t mode = flags & (O_CREAT | O_TMPFILE) ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  if (events < 0 || !(flags & O_TRUNC)) return openat(AT_FDCWD, path, flags, mode);
  int fd = openat(AT_FDCWD, path, flags & ~O_TRUNC, mode);
  if (fd >= 0) ftruncate(fd, 0);
  return fd;
}

#ifdef __GLIBC__
#define ALIAS_64(name) extern __typeof__(name##64) name##64 __attribute__((alias(#name)))
ALIAS_64(pread);
ALIAS_64(pwrite);
ALIAS_64(pwritev);
ALIAS_64(ftruncate);
ALIAS_64(open);
#endif

/* Renames `from` to `path`, or removes `path`. */
static int change_name(const char *from, const char *path) {
  pthread_mutex_lock(&lock);
  int result = from == NULL ? unlinkat(AT_FDCWD, path, 0) : renameat(AT_FDCWD, from, AT_FDCWD, path);
  if (result == 0 && events >= 0) {
    int parent = openat(AT_FDCWD, dirname(strdupa(path)), O_PATH | O_CLOEXEC);
    if (is_traced(parent)) emit(state_of("listed", parent, 0));
    close(parent);
  }
  pthread_mutex_unlock(&lock);
  return result;
}

int rename(const char *from, const char *to) { return change_name(from, to); }
int unlink(const char *path) { return change_name(NULL, path); }

static int64_t ahead_ns(void) {
  return control == NULL ? 0 : (int64_t)control->clock_ahead_ms * 1000000;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  static int (*real)(clockid_t, struct timespec *);
  if (real == NULL) real = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
  int result = real(clock, now);
  if (result != 0 || (clock != CLOCK_REALTIME && clock != CLOCK_REALTIME_COARSE)) return result;
  int64_t ns = (int64_t)now->tv_sec * 1000000000 + now->tv_nsec + ahead_ns();
  now->tv_sec = ns / 1000000000;
  now->tv_nsec = ns % 1000000000;
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  (void)zone;
  struct timespec precise;
  int result = clock_gettime(CLOCK_REALTIME, &precise);
  now->tv_sec = precise.tv_sec;
  now->tv_usec = precise.tv_nsec / 1000;
  return result;
}

time_t time(time_t *also) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (also != NULL) *also = now.tv_sec;
  return now.tv_sec;
}
