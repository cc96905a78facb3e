/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "agent/cluster/diagnose/job.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/run.h"
#include "common/rules/journal.h"

#define LOG_MAX    (96u << 10) /* bytes */
#define SOURCE_MAX (8u << 10)  /* bytes of each file and command */
#define JOURNAL_MS 6000
#define COMMAND_MS 1000

/* These go into the report unredacted, so none may contain free text. That rules out the kernel's
 * command line, the mount table and the comments of firewall rules. */
static const char *const files[] = {
    "/etc/os-release",
    "/proc/uptime",
    "/proc/loadavg",
    "/proc/meminfo",
    "/proc/drbd",
    "/proc/pressure/cpu",
    "/proc/pressure/io",
    "/proc/pressure/memory",
    "/proc/self/status",
    "/proc/net/dev",
    "/proc/net/snmp",
    "/proc/net/sockstat",
    "/proc/sys/fs/file-nr",
    "/proc/sys/net/ipv4/ip_forward",
    "/proc/sys/net/ipv4/conf/all/rp_filter",
    "/proc/sys/net/netfilter/nf_conntrack_count",
    "/proc/sys/net/netfilter/nf_conntrack_max",
    "/sys/fs/cgroup/cgroup.controllers",
    "/sys/kernel/security/lsm",
};

static const struct {
    const char *name;
    const char *argv[6];
} commands[] = {
    { "ip address", { "ip", "-brief", "address" } },
    { "ip route", { "ip", "route", "show", "table", "all" } },
    { "ip rule", { "ip", "rule" } },
};

struct details {
    char *policy;
    json_t *result;
};

/* Return: the lines of @text as an array of printable ASCII strings. */
static json_t *lines_json(struct sw_buf *text)
{
    json_t *lines = json_array();

    for (size_t start = 0, i = 0; i < text->len; i++) {
        if (text->data[i] == '\n') {
            (void)json_array_append_new(lines, json_stringn(sw_buf_str(text) + start, i - start));
            start = i + 1;
        } else if (text->data[i] < ' ' || text->data[i] > '~') {
            text->data[i] = text->data[i] == '\t' ? ' ' : '?';
        }
    }
    return lines;
}

/* Reads @fd to its end, to @max bytes, or for @timeout_ms. Return: whether the end was reached. */
static bool read_limited(int fd, size_t max, int timeout_ms, struct sw_buf *text)
{
    int64_t deadline_ms = sw_mono_ns() / SW_NS_PER_MS + timeout_ms;
    struct pollfd p = { .fd = fd, .events = POLLIN };
    char block[4096];

    for (int64_t left_ms = timeout_ms; left_ms > 0 && text->len < max;
         left_ms = deadline_ms - sw_mono_ns() / SW_NS_PER_MS) {
        ssize_t n;

        if (poll(&p, 1, (int)left_ms) <= 0)
            continue;
        n = read(fd, block, SW_MIN(sizeof(block), max - text->len));
        if (n <= 0)
            return n == 0;
        sw_buf_add(text, block, (size_t)n);
    }
    return false;
}

static json_t *limited_lines(struct sw_buf *text, bool complete)
{
    json_t *lines;

    if (complete && text->len > 0 && text->data[text->len - 1] != '\n')
        sw_buf_putc(text, '\n');
    lines = lines_json(text);
    if (!complete)
        (void)json_array_append_new(lines, json_string("(truncated)"));
    return lines;
}

static json_t *read_lines(int fd, size_t max, int timeout_ms)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    return limited_lines(&text, read_limited(fd, max, timeout_ms, &text));
}

/* Return: the lines of the standard output; NULL if the program cannot be run. */
static json_t *command_lines(const char *const *argv, size_t max, unsigned timeout_ms)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct sw_run_options o = {
        .argv = argv, .output = &text, .max_bytes = max, .timeout_ms = timeout_ms
    };
    struct sw_err ignored;
    const int r = sw_run(&o, &ignored);

    return r >= 0 || r == -EFBIG || r == SW_E_DEADLINE ? limited_lines(&text, r >= 0) : NULL;
}

/* Asks for the newest lines first, so that a limit drops the oldest. */
static json_t *journal_lines(void)
{
    json_auto_t *reversed = command_lines(
        (const char *const[]){ SW_JOURNAL_COMMAND, "--reverse", NULL }, LOG_MAX, JOURNAL_MS);
    json_t *lines = json_array();

    for (size_t i = json_array_size(reversed); i > 0; i--)
        (void)json_array_append(lines, json_array_get(reversed, i - 1));
    return lines;
}

/* All daemons of a node write to swarmd's standard error. Return: NULL if it cannot be read. */
static json_t *log_lines(void)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct stat st;
    json_t *lines;
    off_t start;

    if (fstat(STDERR_FILENO, &st) < 0 || !S_ISREG(st.st_mode))
        return journal_lines();
    fd = open("/proc/self/fd/2", O_RDONLY | O_CLOEXEC);
    start = st.st_size > LOG_MAX ? st.st_size - LOG_MAX : 0;
    if (fd < 0 || lseek(fd, start, SEEK_SET) < 0)
        return NULL;
    lines = read_lines(fd, LOG_MAX + SOURCE_MAX, JOURNAL_MS); /* it may have grown */
    if (start > 0)
        (void)json_array_set_new(lines, 0, json_string("(truncated)"));
    return lines;
}

static json_t *system_json(void)
{
    json_t *all = json_object();

    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        SW_CLEANUP(sw_close_ptr) int fd = open(files[i], O_RDONLY | O_CLOEXEC);

        (void)json_object_set_new(all, files[i],
                                  fd >= 0 ? read_lines(fd, SOURCE_MAX, COMMAND_MS) : json_null());
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(commands); i++) {
        json_t *lines = command_lines(commands[i].argv, SOURCE_MAX, COMMAND_MS);

        (void)json_object_set_new(all, commands[i].name, lines != NULL ? lines : json_null());
    }
    return all;
}

static int collect(void *data, struct sw_err *err)
{
    struct details *d = data;
    struct utsname name;
    struct stat st;

    if (uname(&name) < 0)
        return sw_err_errno(err, errno, "uname");
    d->result =
        json_pack("{s:s++++}", "Kernel", name.release, " ", name.version, " ", name.machine);
    if (d->policy != NULL && (lstat(d->policy, &st) == 0 || errno != ENOENT)) {
        (void)json_object_set_new(d->result, "Restricted", json_true());
        return 0;
    }
    (void)json_object_set_new(d->result, "System", system_json());
    (void)json_object_set_new(d->result, "Log", log_lines());
    return 0;
}

static void details_free(void *data)
{
    struct details *d = data;

    json_decref(d->result);
    sw_free(d->policy);
    sw_free(d);
}

static json_t *details_json(void *data)
{
    struct details *d = data;

    return sw_steal(d->result);
}

struct part_job details_job(const char *policy)
{
    struct details *d = sw_calloc(1, sizeof(*d));

    d->policy = sw_strdup(policy);
    return (struct part_job){ collect, details_json, details_free, d, "read the log" };
}
