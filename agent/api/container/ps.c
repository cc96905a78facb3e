/* SPDX-License-Identifier: Apache-2.0
 * Source: ps(1), proc(5); procps-ng 4, src/ps/output.c. */
#include "agent/api/container/ps.h"

#include <errno.h>
#include <pwd.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "agent/sandbox/core/boottime.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/io/file.h"

#define TEXT_MAX    128       /* size of a column other than the command line */
#define COMMAND_MAX (1 << 20) /* bytes of a command line that are read */

struct process {
    const struct ps_world *w;
    char comm[64];
    char state;
    int tty;
    unsigned long long utime, stime, start; /* ticks */
    long long pid, ppid, pgrp, session, tpgid, uid, gid, priority, nice, threads;
    long long vsize_kib, rss_kib, locked_kib, age_s;
};

struct ps_column {
    const char *key;
    const char *title;
    void (*show)(const struct process *p, char out[TEXT_MAX]);
    size_t number_at; /* without @show: the offset of a long long; 0 for the command line */
};

/* ---- reading /proc ---- */

/* Return: false if the process is gone, or the file has more than @max bytes. */
static bool read_proc(const struct process *p, const char *name, size_t max, struct sw_buf *out)
{
    struct sw_err ignored;
    char path[256];

    (void)snprintf(path, sizeof(path), "%s/%lld/%s", p->w->proc, p->pid, name);
    return sw_file_read(path, max, out, &ignored) == 0;
}

static bool read_stat(struct process *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *from;
    const char *to;
    unsigned long long vsize, pages;

    if (!read_proc(p, "stat", 4096, &text))
        return false;
    from = strchr(sw_buf_str(&text), '(');
    to = strrchr(sw_buf_str(&text), ')'); /* the name itself may contain a parenthesis */
    if (from == NULL || to == NULL || to < from)
        return false;
    (void)snprintf(p->comm, sizeof(p->comm), "%.*s", (int)(to - from - 1), from + 1);
    if (sscanf(to + 1,
               " %c %lld %lld %lld %d %lld %*u %*u %*u %*u %*u %llu %llu %*d %*d %lld %lld %lld "
               "%*d %llu %llu %llu",
               &p->state, &p->ppid, &p->pgrp, &p->session, &p->tty, &p->tpgid, &p->utime, &p->stime,
               &p->priority, &p->nice, &p->threads, &p->start, &vsize, &pages) != 14)
        return false;
    p->priority = 39 - p->priority;
    p->vsize_kib = (long long)(vsize / 1024);
    p->rss_kib = (long long)pages * (sysconf(_SC_PAGESIZE) / 1024);
    p->age_s = SW_MAX((long long)p->w->up_s - (long long)(p->start / p->w->ticks), 0);
    return true;
}

static bool read_status(struct process *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *uid;
    const char *gid;
    const char *locked;

    if (!read_proc(p, "status", 65536, &text))
        return false;
    uid = strstr(sw_buf_str(&text), "\nUid:");
    gid = strstr(sw_buf_str(&text), "\nGid:");
    locked = strstr(sw_buf_str(&text), "\nVmLck:");
    if (locked != NULL)
        (void)sscanf(locked, "\nVmLck: %lld", &p->locked_kib);
    /* the second number is the effective ID */
    return uid != NULL && gid != NULL && sscanf(uid, "\nUid: %*u %lld", &p->uid) == 1 &&
           sscanf(gid, "\nGid: %*u %lld", &p->gid) == 1;
}

/* ---- columns ---- */

static void put(char out[TEXT_MAX], const char *fmt, ...) __attribute__((format(printf, 2, 3)));
static void put(char out[TEXT_MAX], const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(out, TEXT_MAX, fmt, ap);
    va_end(ap);
}

/* Shows the user's name on the host, which may differ from the name in the container. */
static void show_user(const struct process *p, char out[TEXT_MAX])
{
    FILE *f = fopen(p->w->passwd, "re");
    struct passwd entry;
    struct passwd *found = NULL;
    char text[4096];

    put(out, "%lld", p->uid);
    if (f == NULL)
        return;
    while (fgetpwent_r(f, &entry, text, sizeof(text), &found) == 0)
        if (entry.pw_uid == p->uid) {
            put(out, strlen(entry.pw_name) > 8 ? "%.7s+" : "%s", entry.pw_name);
            break;
        }
    (void)fclose(f);
}

/* In tenths of a percent. */
static uint64_t cpu_share(const struct process *p)
{
    uint64_t age = (uint64_t)p->age_s;

    return age > 0 ? (p->utime + p->stime) * 1000 / p->w->ticks / age : 0;
}

static void show_c(const struct process *p, char out[TEXT_MAX])
{
    put(out, "%u", (unsigned)SW_MIN(cpu_share(p) / 10, 99u));
}

static void show_cpu(const struct process *p, char out[TEXT_MAX])
{
    uint64_t share = cpu_share(p);

    if (share > 999)
        put(out, "%u", (unsigned)(share / 10));
    else
        put(out, "%u.%u", (unsigned)(share / 10), (unsigned)(share % 10));
}

static void show_memory(const struct process *p, char out[TEXT_MAX])
{
    uint64_t share = p->w->memory_kib > 0 ? (uint64_t)p->rss_kib * 1000 / p->w->memory_kib : 0;

    share = SW_MIN(share, 999u);
    put(out, "%u.%u", (unsigned)(share / 10), (unsigned)(share % 10));
}

static void show_tty(const struct process *p, char out[TEXT_MAX])
{
    unsigned major = (unsigned)p->tty >> 8 & 0xfff;
    unsigned minor = ((unsigned)p->tty & 0xff) | ((unsigned)p->tty >> 12 & 0xfff00);

    if (major >= 136 && major <= 143)
        put(out, "pts/%u", minor + (major - 136) * 256);
    else if (major == 4 && minor < 64)
        put(out, "tty%u", minor);
    else
        put(out, "?");
}

static void show_s(const struct process *p, char out[TEXT_MAX])
{
    put(out, "%c", p->state);
}

static void show_stat(const struct process *p, char out[TEXT_MAX])
{
    put(out, "%c%s%s%s%s%s", p->state,
        p->nice < 0   ? "<"
        : p->nice > 0 ? "N"
                      : "",
        p->locked_kib > 0 ? "L" : "", p->session == p->pid ? "s" : "", p->threads > 1 ? "l" : "",
        p->pgrp == p->tpgid ? "+" : "");
}

static void show_comm(const struct process *p, char out[TEXT_MAX])
{
    put(out, "%s%s", p->comm, p->state == 'Z' ? " <defunct>" : "");
}

static struct tm local(int64_t s)
{
    time_t t = (time_t)s;
    struct tm tm = { 0 };

    (void)localtime_r(&t, &tm);
    return tm;
}

static struct tm start_time(const struct process *p)
{
    return local(p->w->now_s - p->age_s);
}

/* Shows the time for a process started today, the date for one started this year, and otherwise the
 * year. */
static void show_stime(const struct process *p, char out[TEXT_MAX])
{
    struct tm now = local(p->w->now_s);
    struct tm then = start_time(p);

    if (now.tm_year != then.tm_year)
        (void)strftime(out, TEXT_MAX, "%Y", &then);
    else if (now.tm_yday != then.tm_yday)
        (void)strftime(out, TEXT_MAX, "%b%d", &then);
    else
        (void)strftime(out, TEXT_MAX, "%H:%M", &then);
}

static void show_lstart(const struct process *p, char out[TEXT_MAX])
{
    struct tm then = start_time(p);

    (void)strftime(out, TEXT_MAX, "%a %b %e %H:%M:%S %Y", &then);
}

static void span_text(uint64_t s, char out[TEXT_MAX], bool short_form)
{
    unsigned days = (unsigned)(s / 86400);
    unsigned h = (unsigned)(s / 3600 % 24);
    unsigned m = (unsigned)(s / 60 % 60);
    char day[16] = "";

    if (days > 0)
        (void)snprintf(day, sizeof(day), "%u-", days);
    if (short_form && days == 0 && h == 0)
        put(out, "%02u:%02u", m, (unsigned)(s % 60));
    else
        put(out, "%s%02u:%02u:%02u", day, h, m, (unsigned)(s % 60));
}

static uint64_t cpu_s(const struct process *p)
{
    return (p->utime + p->stime) / p->w->ticks;
}

static void show_time(const struct process *p, char out[TEXT_MAX])
{
    span_text(cpu_s(p), out, false);
}

static void show_bsd_time(const struct process *p, char out[TEXT_MAX])
{
    put(out, "%u:%02u", (unsigned)(cpu_s(p) / 60), (unsigned)(cpu_s(p) % 60));
}

static void show_elapsed(const struct process *p, char out[TEXT_MAX])
{
    span_text((uint64_t)p->age_s, out, true);
}

#define NUMBER(member) .number_at = offsetof(struct process, member)

static const struct ps_column columns[] = {
    { "pid", "PID", NUMBER(pid) },
    { "ppid", "PPID", NUMBER(ppid) },
    { "pgid", "PGID", NUMBER(pgrp) },
    { "pgrp", "PGRP", NUMBER(pgrp) },
    { "sid", "SID", NUMBER(session) },
    { "sess", "SESS", NUMBER(session) },
    { "uid", "UID", NUMBER(uid) },
    { "euid", "EUID", NUMBER(uid) },
    { "gid", "GID", NUMBER(gid) },
    { "egid", "EGID", NUMBER(gid) },
    { "user", "USER", .show = show_user },
    { "euser", "EUSER", .show = show_user },
    { "uname", "USER", .show = show_user },
    { "c", "C", .show = show_c },
    { "pcpu", "%CPU", .show = show_cpu },
    { "%cpu", "%CPU", .show = show_cpu },
    { "pmem", "%MEM", .show = show_memory },
    { "%mem", "%MEM", .show = show_memory },
    { "vsz", "VSZ", NUMBER(vsize_kib) },
    { "vsize", "VSZ", NUMBER(vsize_kib) },
    { "rss", "RSS", NUMBER(rss_kib) },
    { "rssize", "RSS", NUMBER(rss_kib) },
    { "tty", "TT", .show = show_tty },
    { "tt", "TT", .show = show_tty },
    { "tname", "TTY", .show = show_tty },
    { "s", "S", .show = show_s },
    { "state", "S", .show = show_s },
    { "stat", "STAT", .show = show_stat },
    { "ni", "NI", NUMBER(nice) },
    { "nice", "NI", NUMBER(nice) },
    { "pri", "PRI", NUMBER(priority) },
    { "nlwp", "NLWP", NUMBER(threads) },
    { "thcount", "THCNT", NUMBER(threads) },
    { "stime", "STIME", .show = show_stime },
    { "start_time", "START", .show = show_stime },
    { "lstart", "STARTED", .show = show_lstart },
    { "time", "TIME", .show = show_time },
    { "cputime", "TIME", .show = show_time },
    { "bsdtime", "TIME", .show = show_bsd_time },
    { "etime", "ELAPSED", .show = show_elapsed },
    { "etimes", "ELAPSED", NUMBER(age_s) },
    { "comm", "COMMAND", .show = show_comm },
    { "ucmd", "CMD", .show = show_comm },
    { "args", "COMMAND", .show = NULL },
    { "command", "COMMAND", .show = NULL },
    { "cmd", "CMD", .show = NULL },
};
static const struct ps_column full_user = { "uid", "UID", .show = show_user }; /* -f */

/* ---- options ---- */

static const struct ps_column *column_of(const char *key, size_t len)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(columns); i++)
        if (strlen(columns[i].key) == len && memcmp(columns[i].key, key, len) == 0)
            return &columns[i];
    return NULL;
}

static int add_columns(struct ps_format *f, const char *list, struct sw_err *err)
{
    for (;;) {
        size_t n = strcspn(list, ",");
        const struct ps_column *c = column_of(list, n);

        if (c == NULL)
            return sw_err_set(err, SW_E_INVALID, "ps: column \"%.*s\" is not supported by swarmd",
                              (int)SW_MIN(n, 100u), list);
        if (f->n == PS_COLUMNS_MAX)
            return sw_err_set(err, SW_E_INVALID, "ps: more than %d columns", PS_COLUMNS_MAX);
        f->columns[f->n++] = c;
        if (list[n] == '\0')
            return 0;
        list += n + 1;
    }
}

struct ps_flags {
    bool full, user;     /* -f, u */
    bool bsd;            /* a or x: the BSD default columns */
    bool columns_follow; /* the next argument is a list of columns */
};

/* Parses the option letters of one argument, such as "-ef" or "aux". */
static int read_letters(struct ps_format *f, const char *word, struct ps_flags *w,
                        struct sw_err *err)
{
    bool unix_style = *word == '-';
    const char *s = unix_style ? word + 1 : word;

    /* ps accepts "-aux" as "aux" */
    if (unix_style && strcmp(s, "aux") == 0)
        unix_style = false;
    for (; *s != '\0'; s++) {
        if (*s == 'o') {
            if (s[1] != '\0')
                return add_columns(f, s + 1, err);
            w->columns_follow = true;
            return 0;
        }
        if (*s == 'f' && unix_style)
            w->full = true;
        else if (*s == 'u' && !unix_style)
            w->user = true;
        else if ((*s == 'x' || *s == 'a') && !unix_style)
            w->bsd = true;
        else if (strchr(unix_style ? "eAadw" : "w", *s) == NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "ps: option \"%c\" of \"%.100s\" is not supported by swarmd", *s,
                              word);
    }
    return 0;
}

static int read_word(struct ps_format *f, const char *word, struct ps_flags *w, struct sw_err *err)
{
    static const char format[] = "--format";

    if (w->columns_follow) {
        w->columns_follow = false;
        return add_columns(f, word, err);
    }
    if (strcmp(word, format) == 0) {
        w->columns_follow = true;
        return 0;
    }
    if (strncmp(word, format, sizeof(format) - 1) == 0 && word[sizeof(format) - 1] == '=')
        return add_columns(f, word + sizeof(format), err);
    return read_letters(f, word, w, err);
}

int ps_parse(struct ps_format *out, const char *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(args != NULL && *args != '\0' ? args : "-ef");
    struct ps_flags w = { 0 };
    char *rest = NULL;
    int r = 0;

    out->n = 0;
    for (char *word = strtok_r(copy, " \t", &rest); word != NULL && r == 0;
         word = strtok_r(NULL, " \t", &rest))
        r = read_word(out, word, &w, err);
    if (r < 0)
        return r;
    if (w.columns_follow)
        return sw_err_set(err, SW_E_INVALID, "ps: a list of columns must follow -o");
    if (out->n > 0)
        return 0;
    if (w.full) {
        r = add_columns(out, "uid,pid,ppid,c,stime,tname,time,cmd", err);
        out->columns[0] = &full_user;
        return r;
    }
    return add_columns(out,
                       w.user  ? "user,pid,pcpu,pmem,vsz,rss,tname,stat,start_time,bsdtime,command"
                       : w.bsd ? "pid,tname,stat,bsdtime,command"
                               : "pid,tname,time,ucmd",
                       err);
}

json_t *ps_titles(const struct ps_format *f)
{
    json_t *a = json_array();

    for (size_t i = 0; i < f->n; i++)
        (void)json_array_append_new(a, json_string(f->columns[i]->title));
    return a;
}

/* ---- rows ---- */

static json_t *text_json(char *s)
{
    sw_text_repair(s);
    return json_string(s);
}

static json_t *command_json(const struct process *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char name[TEXT_MAX];

    (void)read_proc(p, "cmdline", COMMAND_MAX, &text);
    while (text.len > 0 && text.data[text.len - 1] == '\0')
        text.len--;
    if (text.len == 0) { /* a kernel thread, or a zombie */
        put(name, "[%s]%s", p->comm, p->state == 'Z' ? " <defunct>" : "");
        return text_json(name);
    }
    for (size_t i = 0; i < text.len; i++)
        if (text.data[i] < ' ')
            text.data[i] = text.data[i] == '\0' ? ' ' : '?';
    return text_json((char *)text.data);
}

json_t *ps_row(const struct ps_format *f, const struct ps_world *w, pid_t pid)
{
    struct process p = { .w = w, .pid = pid };
    json_t *row;

    if (!read_stat(&p) || !read_status(&p))
        return NULL;
    row = json_array();
    for (size_t i = 0; i < f->n; i++) {
        const struct ps_column *c = f->columns[i];
        char text[TEXT_MAX] = "";

        if (c->show != NULL)
            c->show(&p, text);
        else if (c->number_at != 0)
            put(text, "%lld", *(const long long *)(const void *)((const char *)&p + c->number_at));
        (void)json_array_append_new(row, c->show != NULL || c->number_at != 0 ? text_json(text)
                                                                              : command_json(&p));
    }
    return row;
}

void ps_world_now(struct ps_world *w)
{
    const int64_t now_ns = sw_now_ns();
    /* Rounding the uptime instead would make a process's start time vary between calls. */
    const int64_t boot_s = (now_ns - boottime_ns()) / SW_NS_PER_S;

    *w = (struct ps_world){ .proc = "/proc",
                            .passwd = "/etc/passwd",
                            .now_s = now_ns / SW_NS_PER_S,
                            .up_s = (uint64_t)(now_ns / SW_NS_PER_S - boot_s),
                            .memory_kib = sw_node_memory_bytes() / 1024,
                            .ticks = (unsigned)sysconf(_SC_CLK_TCK) };
}
