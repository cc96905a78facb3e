/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/restic.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/storage/backup/helper/child.h"
#include "agent/storage/backup/helper/diagnostics.h"
#include "agent/storage/backup/helper/jail.h"
#include "common/backup/key.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/process.h"
#include "common/base/strs.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/json/member.h"
#include "common/rules/node/software.h"

#define PIPE_BYTES       (1 << 20)
#define OUTPUT_MAX_BYTES ((size_t)256 << 20) /* a list of about 500,000 snapshots */
#define EXIT_INCOMPLETE  3                   /* a snapshot was stored, but lacks files */
#define INTERRUPT_MS     1000                /* for removing its lock after SIGINT */
#define STARTS_MAX       3
#define RESTART_MS       250
/* Less than this is what keep-alives, lock refreshes and the Go runtime do in an idle process. */
#define ACTIVE_BYTES       16384
#define ACTIVE_CPU_PERCENT 2
#define DEADLOCK_NS        (2 * SW_NS_PER_S)
/* restic writes two packs at a time to a directory. Each may exceed the pack size by one chunk. */
#define UPLOADS          2
#define PACK_DEFAULT_MIB 16
#define CHUNK_MAX_MIB    8

struct restic {
    struct operation *op;
    struct sw_strs args;
    const char *command;            /* the first of them */
    const struct jail_files *files; /* or NULL */
    unsigned starts;
    int input; /* restic's end of the pipe to it, until the process will not be started again */
    restic_watch_fn *watch; /* or NULL */
    void *watch_arg;
    pid_t pid; /* 0 once it is reaped */
    int pidfd;
    int stdio[3]; /* our ends of its pipes */
    struct diagnostics diagnostics;
    int64_t retrying_until_ns; /* monotonic */
    int64_t awake_ns;          /* monotonic; see is_deadlocked() */
};

/* The counters of the process at one time. */
struct activity {
    int64_t time_ns;
    int64_t cpu_ns;
    uint64_t read_bytes, written_bytes;
};

int restic_find(char **out, struct sw_err *err)
{
    const char *path = getenv("PATH");

    for (const char *dir = path != NULL ? path : "/usr/local/bin:/usr/bin"; *dir != '\0';
         dir += strspn(dir, ":")) {
        size_t len = strcspn(dir, ":");
        SW_CLEANUP(sw_free_ptr) char *program = sw_asprintf("%.*s/restic", (int)len, dir);

        if (*dir == '/' && access(program, X_OK) == 0) {
            *out = sw_steal(program);
            return 0;
        }
        dir += len;
    }
    return sw_err_set(err, SW_E_PRECONDITION,
                      "restic is not installed: install version 0.14 or later on every manager, "
                      "with \"" SW_INSTALL_COMMAND
                      "\", \"apt install restic\" or \"dnf install restic\"");
}

static _Noreturn void run_child(const struct operation *op, const struct jail_files *files,
                                const char *const *args, const int stdio[3], pid_t parent)
{
    struct sw_err err;

    (void)setpgid(0, 0); /* so that ssh can be killed with it */
    for (int i = 0; i < 3; i++)
        (void)dup2(stdio[i], i);
    (void)jail_exec(op, files, args, parent, &err);
    (void)dprintf(STDERR_FILENO, "%s\n", err.msg);
    _exit(1);
}

/* @ours, @theirs: get the two ends. */
static int open_pipe(int *ours, int *theirs, bool we_write, struct sw_err *err)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "create a pipe");
    sw_close_ptr(ours);
    *ours = ends[we_write];
    *theirs = ends[!we_write];
    (void)fcntl(*ours, F_SETFL, O_NONBLOCK);
    (void)fcntl(*ours, F_SETPIPE_SZ, PIPE_BYTES);
    return 0;
}

static int spawn(struct restic *r, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int output = -1;
    SW_CLEANUP(sw_close_ptr) int errors = -1;
    pid_t parent = getpid();

    if (operation_tick(r->op, err) < 0 ||
        open_pipe(&r->stdio[STDOUT_FILENO], &output, false, err) < 0 ||
        open_pipe(&r->stdio[STDERR_FILENO], &errors, false, err) < 0)
        return err->code;
    r->starts++;
    r->diagnostics = (struct diagnostics){ 0 };
    sw_close_ptr(&r->pidfd);
    r->pid = fork();
    if (r->pid == 0)
        run_child(r->op, r->files, (const char *const *)r->args.v,
                  (const int[]){ r->input, output, errors }, parent);
    r->pidfd = r->pid > 0 ? sw_process_open(r->pid) : -errno;
    return r->pidfd < 0 ? sw_err_errno(err, -r->pidfd, "start restic") : 0;
}

/* Rules 4 and 5. The first two words of a command never come from a repository or a request. */
static void assert_command_is_safe(const char *const *args)
{
    const char *option = args[1] != NULL ? args[1] : "";

    if (strcmp(args[0], "snapshots") == 0 || strcmp(args[0], "dump") == 0 ||
        strcmp(args[0], "cat") == 0 || strcmp(args[0], "ls") == 0 ||
        strcmp(args[0], "restore") == 0)
        assert(strcmp(option, "--no-lock") == 0);
    if (strcmp(args[0], "unlock") == 0)
        assert(args[1] == NULL);
}

int restic_start(struct restic **out, struct operation *op, const char *const *args,
                 struct sw_err *err)
{
    return restic_start_with_files(out, op, NULL, args, err);
}

void restic_watch(struct restic *r, restic_watch_fn *fn, void *arg)
{
    r->watch = fn;
    r->watch_arg = arg;
}

int restic_start_with_files(struct restic **out, struct operation *op,
                            const struct jail_files *files, const char *const *args,
                            struct sw_err *err)
{
    SW_CLEANUP(restic_free_ptr) struct restic *r = sw_calloc(1, sizeof(*r));

    assert_command_is_safe(args);
    *r = (struct restic){
        .op = op, .files = files, .input = -1, .pidfd = -1, .stdio = { -1, -1, -1 }
    };
    for (; *args != NULL; args++)
        sw_strs_add(&r->args, *args);
    r->command = r->args.v[0];
    if (open_pipe(&r->stdio[STDIN_FILENO], &r->input, true, err) < 0 || spawn(r, err) < 0)
        return err->code;
    *out = sw_steal(r);
    return 0;
}

/* Return: its wait status. */
static int kill_and_reap(struct restic *r)
{
    int status = -1;

    (void)kill(r->pid, SIGKILL);
    (void)kill(-r->pid, SIGKILL);
    (void)waitpid(r->pid, &status, 0);
    r->pid = 0;
    return status;
}

void restic_free(struct restic *r)
{
    if (r == NULL)
        return;
    if (r->pid > 0) {
        (void)kill(r->pid, SIGINT);
        (void)poll(&(struct pollfd){ .fd = r->pidfd, .events = POLLIN }, 1, INTERRUPT_MS);
        (void)kill_and_reap(r);
    }
    for (int i = 0; i < 3; i++)
        sw_close_ptr(&r->stdio[i]);
    sw_close_ptr(&r->input);
    sw_close_ptr(&r->pidfd);
    sw_strs_fini(&r->args);
    sw_free(r);
}

/* Return: true if there may be more. */
static bool read_diagnostics(struct restic *r)
{
    char data[4096];
    ssize_t n =
        r->stdio[STDERR_FILENO] >= 0 ? read(r->stdio[STDERR_FILENO], data, sizeof(data)) : 0;

    if (n > 0)
        diagnostics_add(&r->diagnostics, data, (size_t)n);
    else if (n == 0)
        sw_close_ptr(&r->stdio[STDERR_FILENO]);
    if (n > 0 && r->op->messages != NULL && r->op->messages->len < OUTPUT_MAX_BYTES)
        sw_buf_add(r->op->messages, data, (size_t)n);
    /* restic 0.14 does not report that a retry has succeeded. It just stops reporting failures. */
    if (r->diagnostics.retrying)
        r->retrying_until_ns = sw_mono_ns() + r->op->timeout_ns / 2;
    r->diagnostics.retrying = false;
    return n > 0;
}

/* restic deletes the packs that it could not finish, so a full file system has that much room again. */
static bool lacks_room_for_packs(const json_t *key)
{
    const uint64_t pack_mib = sw_uint_or(sw_json_text(key, "RESTIC_PACK_SIZE"), 0);
    struct statvfs fs;

    return statvfs(sw_json_text(key, BACKUP_KEY_REPOSITORY), &fs) == 0 &&
           ((fs.f_bavail * fs.f_frsize >> 20) <
                UPLOADS * (SW_MAX(pack_mib, PACK_DEFAULT_MIB) + CHUNK_MAX_MIB) ||
            (fs.f_files > 0 && fs.f_favail <= UPLOADS));
}

static int fail_as_full(struct restic *r, struct sw_err *err)
{
    return sw_err_set(err, -ENOSPC, "restic %s failed: no space left on the device of %s",
                      r->command, sw_json_text(r->op->key, BACKUP_KEY_REPOSITORY));
}

static int fail(struct restic *r, const char *how, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *summary = sw_asprintf("restic %s %s", r->command, how);

    (void)diagnostics_error(&r->diagnostics, r->op->key, summary, err);
    if (r->diagnostics.mkdir_failed && lacks_room_for_packs(r->op->key))
        return fail_as_full(r, err);
    return err->code;
}

static uint64_t counter(const struct sw_buf *io, const char *name)
{
    const char *s = strstr(sw_buf_str(io), name);

    return s != NULL ? sw_uint_or(s + strlen(name), 0) : 0;
}

/* Source: proc_pid_io(5). rchar and wchar include sockets and pipes. */
static struct activity measure(pid_t pid)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/proc/%d/io", (int)pid);
    SW_CLEANUP(sw_buf_fini) struct sw_buf io = SW_BUF_INIT;
    struct activity a = { .time_ns = sw_mono_ns(), .cpu_ns = child_cpu_ns(pid) };
    struct sw_err ignored;

    (void)sw_file_read(path, 4096, &io, &ignored);
    a.read_bytes = counter(&io, "rchar: ");
    a.written_bytes = counter(&io, "wchar: ");
    return a;
}

/* A thread that waits for a processor has the state R, and one that waits for a disk has D.
 * Source: proc_pid_stat(5). */
static bool all_threads_sleep(pid_t pid)
{
    SW_CLEANUP(sw_free_ptr) char *tasks = sw_asprintf("/proc/%d/task", (int)pid);
    SW_CLEANUP(sw_close_ptr) int dir = open(tasks, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs threads = { 0 };
    bool sleep = dir >= 0 && sw_dir_names(dir, &threads) == 0;

    for (size_t i = 0; sleep && i < threads.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s/stat", tasks, threads.v[i]);
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        struct sw_err ignored;

        sleep = sw_file_read(path, 4096, &text, &ignored) == 0 &&
                strstr(sw_buf_str(&text), ") S ") != NULL;
    }
    return sleep;
}

/* restic's uploaders end at their first ENOSPC. If that happens near the end of a backup or a prune,
 * Repository.Flush() waits forever to give them the last pack, and restic 0.14 prints nothing. With a
 * directory, restic has no server to wait for, so it is never asleep for long otherwise. */
static bool is_deadlocked(struct restic *r, int64_t progress_ns, int64_t now_ns)
{
    if (!r->op->writes || backup_key_backend(r->op->key) != BACKUP_DIRECTORY)
        return false;
    if (progress_ns == now_ns || !all_threads_sleep(r->pid))
        r->awake_ns = now_ns;
    return now_ns - SW_MAX(r->awake_ns, progress_ns) >= DEADLOCK_NS &&
           lacks_room_for_packs(r->op->key);
}

/* A fixed deadline would not suit both a prune of terabytes and a server that has stopped responding.
 * @last: when restic last made progress. Repeating one request again and again is none. */
static int check_progress(struct restic *r, struct activity *last, struct sw_err *err)
{
    struct activity now = measure(r->pid);

    if (r->watch != NULL && r->watch(r->watch_arg, now.read_bytes, now.written_bytes, err) < 0)
        return err->code;
    if (now.time_ns >= r->retrying_until_ns &&
        (now.read_bytes - last->read_bytes + now.written_bytes - last->written_bytes >=
             ACTIVE_BYTES ||
         now.cpu_ns - last->cpu_ns >= r->op->timeout_ns / 100 * ACTIVE_CPU_PERCENT))
        *last = now;
    if (is_deadlocked(r, last->time_ns, now.time_ns))
        return fail_as_full(r, err);
    if (now.time_ns - last->time_ns < r->op->timeout_ns)
        return 0;
    (void)fail(r, "timed out", err);
    err->code = SW_E_DEADLINE;
    return err->code;
}

/* Before version 0.17, restic repeats every request but its first. It has then neither read its input nor
 * written any output, so another process can continue with the same pipe. */
static int handle_exit(struct restic *r, struct sw_err *err)
{
    while (read_diagnostics(r))
        continue;
    if (!r->diagnostics.unopened || r->starts == STARTS_MAX) {
        sw_close_ptr(&r->input);
        return 0;
    }
    (void)kill_and_reap(r);
    (void)poll(NULL, 0, RESTART_MS);
    return spawn(r, err);
}

/* @fd: a member of @r, which changes if restic is started again. The end of its output therefore counts
 * only when it is known to be final. */
static int wait_for(struct restic *r, const int *fd, short events, struct sw_err *err)
{
    struct activity last = { .time_ns = sw_mono_ns() };
    bool ended = false;

    do {
        const bool may_restart = r->input >= 0;
        struct pollfd fds[] = { { .fd = ended && may_restart ? -1 : *fd, .events = events },
                                { .fd = r->stdio[STDERR_FILENO], .events = POLLIN },
                                { .fd = may_restart ? r->pidfd : -1, .events = POLLIN } };

        (void)poll(fds, SW_ARRAY_LEN(fds), OPERATION_TICK_MS);
        if (fds[1].revents != 0)
            (void)read_diagnostics(r);
        if (fds[2].revents != 0 && handle_exit(r, err) < 0)
            return err->code;
        if (r->diagnostics.permanent)
            return fail(r, "failed", err);
        if (fds[2].revents != 0)
            ended = false;
        else if ((fds[0].revents & events) != 0 || (fds[0].revents != 0 && !may_restart))
            return operation_tick(r->op, err);
        else
            ended |= fds[0].revents != 0;
    } while (operation_tick(r->op, err) == 0 && check_progress(r, &last, err) == 0);
    return err->code;
}

int restic_write(struct restic *r, const void *data, size_t len, struct sw_err *err)
{
    for (size_t done = 0; done < len;) {
        ssize_t n = write(r->stdio[STDIN_FILENO], (const char *)data + done, len - done);

        if (n >= 0)
            done += (size_t)n;
        else if (errno == EPIPE)
            return restic_finish(r, NULL, err) < 0 ? err->code : fail(r, "exited early", err);
        else if (errno != EAGAIN)
            return sw_err_errno(err, errno, "write to restic");
        else if (wait_for(r, &r->stdio[STDIN_FILENO], POLLOUT, err) < 0)
            return err->code;
    }
    return 0;
}

ssize_t restic_read(struct restic *r, void *data, size_t room, struct sw_err *err)
{
    ssize_t n;

    if (wait_for(r, &r->stdio[STDOUT_FILENO], POLLIN, err) < 0)
        return err->code;
    n = read(r->stdio[STDOUT_FILENO], data, room);
    return n < 0 ? sw_err_errno(err, errno, "read from restic") : n;
}

int restic_finish(struct restic *r, struct sw_buf *output, struct sw_err *err)
{
    char data[16384];
    ssize_t n;
    int status;

    sw_close_ptr(&r->stdio[STDIN_FILENO]);
    while ((n = restic_read(r, data, sizeof(data), err)) > 0) {
        if (output == NULL)
            continue;
        sw_buf_add(output, data, (size_t)n);
        if (sw_buf_failed(output) || output->len > OUTPUT_MAX_BYTES)
            return sw_err_set(err, -EFBIG, "the output of restic %s is too large", r->command);
    }
    if (n < 0 || wait_for(r, &r->pidfd, POLLIN, err) < 0)
        return err->code;
    status = kill_and_reap(r);
    while (read_diagnostics(r))
        continue;
    if (r->diagnostics.unreadable && strcmp(r->command, "backup") == 0) {
        (void)fail(r, "could not read a file", err);
        return err->code = RESTIC_UNREADABLE;
    }
    if (WIFEXITED(status) && WEXITSTATUS(status) == EXIT_INCOMPLETE && r->diagnostics.vanished)
        status = 0;
    return status == 0 && !r->diagnostics.permanent
               ? 0
               : fail(r, WIFSIGNALED(status) ? "was killed" : "failed", err);
}

int restic_run(struct operation *op, const char *const *args, struct sw_buf *output,
               struct sw_err *err)
{
    SW_CLEANUP(restic_free_ptr) struct restic *r = NULL;

    if (restic_start(&r, op, args, err) != 0)
        return err->code;
    assert(r != NULL);
    return restic_finish(r, output, err);
}

int restic_run_unlocking(struct operation *op, const char *const *args, struct sw_buf *output,
                         struct sw_err *err)
{
    int r = restic_run(op, args, output, err);

    if (r != -EBUSY)
        return r;
    if (output != NULL)
        sw_buf_clear(output);
    return restic_run(op, RESTIC_ARGS("unlock"), NULL, err) < 0 ? err->code
                                                                : restic_run(op, args, output, err);
}
