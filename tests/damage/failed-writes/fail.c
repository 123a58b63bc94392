// For LD_PRELOAD: fails the calls that change files below FAIL_DIR, in Node.js and in LevelDB alike.
//
// LevelDB compacts in a thread of its own, so calls are numbered for each kind of file. From call FAIL_AT
// of kind FAIL_KIND on, FAIL_CALLS calls of any kind fail with FAIL_ERRNO. A failed write leaves its first half.
// The counters are in the file FAIL_COUNTERS, and so go on in the next process.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdio_ext.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

// In the order of KINDS in run.ts.
enum { RAFT_LOG, WRITE_AHEAD_LOG, TABLE, MANIFEST, OTHER, FAILED, COUNTERS };

static atomic_int *counters;

static int setting(const char *name) { return atoi(getenv(name)); }

__attribute__((constructor)) static void map_counters(void) {
  int file = REAL(open64)(getenv("FAIL_COUNTERS"), O_RDWR);
  counters = mmap(NULL, COUNTERS * sizeof *counters, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  close(file);
}

static int kind_of(const char *path) {
  if (strstr(path, "/log/")) return RAFT_LOG;
  if (strstr(path, ".log")) return WRITE_AHEAD_LOG;
  if (strstr(path, ".ldb")) return TABLE;
  return strstr(path, "MANIFEST") ? MANIFEST : OTHER;
}

static int fails(const char *call, const char *path) {
  const char *directory = getenv("FAIL_DIR");
  if (strncmp(path, directory, strlen(directory)) != 0) return 0;
  path += strlen(directory);
  int kind = kind_of(path);
  int is_first = ++counters[kind] == setting("FAIL_AT") && kind == setting("FAIL_KIND");
  if (!is_first && (counters[FAILED] == 0 || counters[FAILED] >= setting("FAIL_CALLS"))) return 0;
  counters[FAILED]++;
  dprintf(STDERR_FILENO, "%s of %s fails\n", call, path);
  return 1;
}

static int fails_on(const char *call, int file) {
  char link[32], path[PATH_MAX] = "";
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  return readlink(link, path, sizeof path - 1) > 0 && fails(call, path);
}

static int failure(void) {
  errno = setting("FAIL_ERRNO");
  return -1;
}

int open64(const char *path, int flags, ...) {
  va_list rest;
  va_start(rest, flags);
  int mode = flags & O_CREAT ? va_arg(rest, int) : 0;
  va_end(rest);
  return flags & O_CREAT && fails("create", path) ? failure() : REAL(open64)(path, flags, mode);
}

FILE *fopen64(const char *path, const char *mode) {
  if (mode[0] == 'r' || !fails("create", path)) return REAL(fopen64)(path, mode);
  failure();
  return NULL;
}

ssize_t write(int file, const void *bytes, size_t count) {
  if (!fails_on("write", file)) return REAL(write)(file, bytes, count);
  REAL(write)(file, bytes, count / 2);
  return failure();
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
  if (!fails_on("write", file)) return REAL(pwrite64)(file, bytes, count, offset);
  REAL(pwrite64)(file, bytes, count / 2, offset);
  return failure();
}

// LevelDB flushes after each record and each block. The write() inside the C library cannot be replaced.
int fflush_unlocked(FILE *stream) {
  long pending = __fpending(stream);
  int result = REAL(fflush_unlocked)(stream);
  if (pending == 0 || !fails_on("write", fileno(stream))) return result;
  REAL(ftruncate64)(fileno(stream), ftell(stream) - (pending + 1) / 2);
  fseek(stream, 0, SEEK_END);
  return failure();
}

int fsync(int file) { return fails_on("sync", file) ? failure() : REAL(fsync)(file); }

int fdatasync(int file) { return fails_on("sync", file) ? failure() : REAL(fdatasync)(file); }

int ftruncate64(int file, off64_t bytes) {
  return fails_on("truncate", file) ? failure() : REAL(ftruncate64)(file, bytes);
}

int rename(const char *from, const char *to) {
  return fails("rename", from) ? failure() : REAL(rename)(from, to);
}

int unlink(const char *path) { return fails("unlink", path) ? failure() : REAL(unlink)(path); }
