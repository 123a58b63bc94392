// delay SYNC_US LINK_US PROGRAM [ARGUMENT…]
//
// Runs a program whose child processes have a slower disk and a slower network. Each of their syncs
// waits SYNC_US first, and on the connections that they dial, bytes take LINK_US in each direction.
// The program itself is not delayed.
//
// A seccomp filter reports the system calls, so every language is treated alike, without privileges.
// This is C because the timers of Node.js count whole milliseconds. It needs Linux 5.19.

#define _GNU_SOURCE
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/queue.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

// A filter sees only numbers. So files with O_DSYNC or O_SYNC, whose writes are syncs, get these.
enum { SYNCED_FD_MIN = 3584, SYNCED_FD_END = 4096 };
enum { READ_BYTES = 256 * 1024, NS_PER_S = 1000000000 };

struct held {
  STAILQ_ENTRY(held) next;
  int64_t due_ns;
  size_t length;
  char bytes[];
};
// All items of a queue have the same delay, so the first one is due first.
STAILQ_HEAD(queue, held);

static int64_t sync_ns, link_ns;
static int calls;
static pid_t program;

static int64_t now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * (int64_t)NS_PER_S + now.tv_nsec;
}

static void hold(struct queue *queue, int64_t delay_ns, const void *bytes, size_t length) {
  struct held *item = malloc(sizeof *item + length);
  if (!item) err(1, "no memory");
  *item = (struct held){.due_ns = now_ns() + delay_ns, .length = length};
  memcpy(item->bytes, bytes, length);
  STAILQ_INSERT_TAIL(queue, item, next);
}

// Waits until an item is due, and returns it. NULL if `fd` becomes readable before.
static struct held *next_due(struct queue *queue, int fd) {
  for (struct held *first = STAILQ_FIRST(queue);;) {
    int64_t left_ns = first ? first->due_ns - now_ns() : NS_PER_S;
    if (left_ns <= 0) {
      STAILQ_REMOVE_HEAD(queue, next);
      return first;
    }
    struct timespec left = {left_ns / NS_PER_S, left_ns % NS_PER_S};
    if (ppoll(&(struct pollfd){fd, POLLIN, 0}, 1, &left, NULL) > 0) return NULL;
  }
}

static void start_thread(void *(*run)(void *), void *argument) {
  pthread_t thread;
  if (pthread_create(&thread, NULL, run, argument)) errx(1, "cannot start a thread");
  pthread_detach(thread);
}

// One direction of a connection. An empty item is its end.
static void *relay(void *argument) {
  int *ends = argument, from = ends[0], to = ends[1];
  struct queue queue = STAILQ_HEAD_INITIALIZER(queue);
  char bytes[READ_BYTES];
  while (from >= 0 || !STAILQ_EMPTY(&queue)) {
    struct held *item = next_due(&queue, from);
    if (item) {
      if (item->length) send(to, item->bytes, item->length, MSG_NOSIGNAL);
      free(item);
    } else {
      ssize_t length = read(from, bytes, sizeof bytes);
      hold(&queue, link_ns, bytes, length > 0 ? length : 0);
      if (length <= 0) from = -1;
    }
  }
  shutdown(to, SHUT_WR);
  close(ends[0]), close(to), free(ends);
  return NULL;
}

static void start_relay(int from, int to) {
  int *ends = malloc(2 * sizeof *ends);
  if (!ends) err(1, "no memory");
  ends[0] = dup(from), ends[1] = dup(to);
  setsockopt(to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  start_thread(relay, ends);
}

// These two fail if the caller has died, and then nobody waits.
static void resume(uint64_t id) {
  struct seccomp_notif_resp response = {.id = id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
  ioctl(calls, SECCOMP_IOCTL_NOTIF_SEND, &response);
}

static void finish(uint64_t id, int error) {
  ioctl(calls, SECCOMP_IOCTL_NOTIF_SEND, &(struct seccomp_notif_resp){.id = id, .error = -error});
}

static void read_memory(pid_t thread, uint64_t address, void *into, size_t length) {
  struct iovec here = {into, length}, there = {(void *)address, length};
  process_vm_readv(thread, &here, 1, &there, 1, 0);
}

static int copy_of_fd(pid_t thread, int fd) {
  char text[256];
  pid_t process = thread;
  snprintf(text, sizeof text, "/proc/%d/status", thread);
  FILE *status = fopen(text, "r");
  while (status && fgets(text, sizeof text, status)) sscanf(text, "Tgid: %d", &process);
  if (status) fclose(status);
  int handle = syscall(SYS_pidfd_open, process, 0), copy = syscall(SYS_pidfd_getfd, handle, fd, 0);
  close(handle);
  return copy;
}

// Connects the caller's socket to a relay, and the relay to the address. Returns an errno.
static int connect_by_relay(int caller, struct sockaddr_in6 address, socklen_t size) {
  struct sockaddr_in6 own = address;
  own.sin6_port = 0; // IPv4 has its port at the same place.
  int far = socket(own.sin6_family, SOCK_STREAM, 0), door = socket(own.sin6_family, SOCK_STREAM, 0);
  int near = -1;
  // The bind also refuses the addresses of other machines.
  if (!bind(door, &own, size) && !listen(door, 1) && !getsockname(door, &own, &size) &&
      !connect(far, &address, size) && (!connect(caller, &own, size) || errno == EINPROGRESS))
    near = accept(door, NULL, NULL);
  int error = near < 0 ? errno : 0;
  if (!error) start_relay(near, far), start_relay(far, near);
  close(near), close(far), close(door);
  return error;
}

static void on_connect(const struct seccomp_notif *call) {
  struct sockaddr_in6 address = {0};
  socklen_t size = call->data.args[2] < sizeof address ? call->data.args[2] : sizeof address;
  read_memory(call->pid, call->data.args[1], &address, size);
  int caller = copy_of_fd(call->pid, call->data.args[0]), protocol = 0;
  getsockopt(caller, SOL_SOCKET, SO_PROTOCOL, &protocol, &(socklen_t){sizeof protocol});
  if (caller >= 0 && protocol != IPPROTO_TCP) resume(call->id);
  else finish(call->id, connect_by_relay(caller, address, size));
  close(caller);
}

static void on_synced_open(const struct seccomp_notif *call) {
  char name[PATH_MAX + 1] = {0}, place[64];
  int directory = call->data.args[0], flags = call->data.args[2], number = SYNCED_FD_MIN - 1;
  read_memory(call->pid, call->data.args[1], name, PATH_MAX);
  do snprintf(place, sizeof place, "/proc/%d/fd/%d", call->pid, ++number);
  while (!access(place, F_OK));
  if (number >= SYNCED_FD_END) return finish(call->id, EMFILE);
  const char *form = directory == AT_FDCWD ? "/proc/%d/cwd" : "/proc/%d/fd/%d";
  snprintf(place, sizeof place, form, call->pid, directory);
  int base = open(place, O_PATH), file = openat(base, name, flags, call->data.args[3]);
  struct seccomp_notif_addfd added = {
      call->id, SECCOMP_ADDFD_FLAG_SETFD | SECCOMP_ADDFD_FLAG_SEND, file, number, flags & O_CLOEXEC};
  if (file < 0 || ioctl(calls, SECCOMP_IOCTL_NOTIF_ADDFD, &added) < 0) finish(call->id, errno);
  close(file), close(base);
}

static void *supervise(void *unused) {
  for (struct queue syncs = STAILQ_HEAD_INITIALIZER(syncs);;) {
    struct held *item = next_due(&syncs, calls);
    struct seccomp_notif call = {0};
    if (item) {
      memcpy(&call.id, item->bytes, sizeof call.id);
      resume(call.id), free(item);
    } else if (!ioctl(calls, SECCOMP_IOCTL_NOTIF_RECV, &call)) {
      int is_program = !tgkill(program, call.pid, 0);
      if (is_program) resume(call.id);
      else if (call.data.nr == SYS_connect) on_connect(&call);
      else if (call.data.nr == SYS_openat) on_synced_open(&call);
      else hold(&syncs, sync_ns, &call.id, sizeof call.id);
    }
  }
  return unused;
}

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define UNLESS(test, value, skipped) BPF_JUMP(BPF_JMP | test | BPF_K, value, 0, skipped)
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define REPORT(delay) BPF_STMT(BPF_RET | BPF_K, delay ? SECCOMP_RET_USER_NOTIF : SECCOMP_RET_ALLOW)
#define ALWAYS(call, delay) UNLESS(BPF_JEQ, call, 1), REPORT(delay)
#define SYNC_IF(call, argument, test, value) \
  UNLESS(BPF_JEQ, call, 4), LOAD(args[argument]), UNLESS(test, value, 1), REPORT(sync_ns), ALLOW
#define WRITE(call) SYNC_IF(call, 0, BPF_JGE, SYNCED_FD_MIN)

// For the calling thread and its later children. Returns the descriptor that reports their calls.
static int install_filter(void) {
  struct sock_filter rules[] = {
      LOAD(nr),
      ALWAYS(SYS_connect, link_ns),
      ALWAYS(SYS_fsync, sync_ns), ALWAYS(SYS_fdatasync, sync_ns), ALWAYS(SYS_msync, sync_ns),
      SYNC_IF(SYS_openat, 2, BPF_JSET, O_DSYNC),
      WRITE(SYS_write), WRITE(SYS_writev), WRITE(SYS_pwrite64), WRITE(SYS_pwritev),
      ALLOW,
  };
  // A signal would otherwise restart the wait, and Go sends many.
  int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
  struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &filter);
}

static pthread_barrier_t started;

// In a thread of its own, so that the others stay without the filter.
static void *run_program(void *argument) {
  char **command = argument;
  if ((calls = install_filter()) < 0) err(1, "this system refuses a seccomp filter");
  if ((program = fork()) < 0) err(1, "cannot start a process");
  if (program == 0) {
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    execvp(command[0], command);
    err(1, "cannot run %s", command[0]);
  }
  pthread_barrier_wait(&started);
  int status;
  while (waitpid(program, &status, 0) < 0 && errno == EINTR) continue;
  exit(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

static void *spin(void *parent) {
  while (getppid() == *(pid_t *)parent) sched_yield();
  _exit(0);
}

// A virtual machine wakes a halted core up to a millisecond late, which would add to each delay. So each
// core gets a loop that yields to all other work, also where the scheduler shares time between sessions.
static void keep_cores_awake(void) {
  cpu_set_t cores;
  pid_t parent = getpid();
  sched_getaffinity(0, sizeof cores, &cores);
  if (fork()) return;
  setsid();
  dprintf(open("/proc/self/autogroup", O_WRONLY), "19");
  if (sched_setscheduler(0, SCHED_IDLE, &(struct sched_param){0})) _exit(0);
  for (int left = CPU_COUNT(&cores); left > 1; left--) start_thread(spin, &parent);
  spin(&parent);
}

static void pass_on(int number) { kill(program, number); }

int main(int count, char **arguments) {
  if (count < 4) errx(2, "usage: delay SYNC_US LINK_US PROGRAM [ARGUMENT...]");
  sync_ns = 1000 * atoll(arguments[1]), link_ns = 1000 * atoll(arguments[2]);
  struct rlimit files;
  getrlimit(RLIMIT_NOFILE, &files);
  if (files.rlim_cur < SYNCED_FD_END) errx(1, "needs `ulimit -n %d` or more", SYNCED_FD_END);
  keep_cores_awake();
  pthread_barrier_init(&started, NULL, 2);
  start_thread(run_program, arguments + 3);
  pthread_barrier_wait(&started);
  signal(SIGINT, pass_on), signal(SIGTERM, pass_on), signal(SIGHUP, pass_on);
  // A disk and a wire do not wait for a core. Without the right to this, a busy machine adds delay.
  pthread_setschedparam(pthread_self(), SCHED_FIFO, &(struct sched_param){1});
  prctl(PR_SET_TIMERSLACK, 1);
  supervise(NULL);
}
