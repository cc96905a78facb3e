/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-logger: read a container's log, encode it, send it, and save the position.
 *
 * There is one thread, and it may block on the server, because it serves only one container and
 * that container does not wait for it. A batch of about BATCH_BYTES of encoded lines is retried
 * with exponential backoff until the server accepts it; only then does the position advance. During
 * an outage, lines are therefore lost only if log rotation deletes them first. After a crash, some
 * batches may be sent twice.
 *
 * The program exits when swarmd closes its standard input. The next swarmd starts a new one. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "agent/container/logger/confine.h"
#include "agent/container/logger/deflate.h"
#include "agent/container/logger/format.h"
#include "agent/container/logger/link.h"
#include "agent/container/logger/source.h"
#include "agent/sandbox/core/wire.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/io/backoff.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define BATCH_BYTES  (128u << 10)
#define SMALL_BYTES  (16u << 10) /* a smaller batch buffer is kept while the log is idle */
#define TARGET_MAX   (4u << 20)
#define GATHER_MS    2     /* delay that collects consecutive lines into one batch */
#define POLL_MS      1000  /* poll interval if no inotify watch is available */
#define REST_MS      60000 /* poll interval with an inotify watch */
#define FIRST_MS     200
#define LONGEST_MS   30000
#define SAVE_BATCHES 32 /* save the position at least this often; a crash repeats at most these */

struct logger {
    int dir;    /* the container's bundle directory */
    int change; /* inotify */
    int poll_ms;
    Swarm__V1__LogTarget *target;
    const struct format_ops *ops;
    struct format format;
    struct source source;
    struct link link;
    struct sw_backoff pause;
    struct deflater *deflater; /* NULL without compression */
    struct sw_buf batch;
    struct sw_buf ends; /* array of size_t: the end offset of each message in @batch */
    struct sw_buf datagram;
    size_t sent;           /* messages of the batch that have been sent */
    unsigned batches;      /* batches sent since the position was saved */
    int64_t down_since_ns; /* when the server became unreachable; 0 if it is reachable */
    uint64_t too_long;     /* messages dropped because they do not fit in a datagram */
};

static const char usage[] =
    "Usage: swarm-logger BUNDLE\n\n"
    "Sends the log of the container with the bundle directory BUNDLE to a log server.\n"
    "Started by swarmd.\n\n"
    "Options:\n"
    "  -h, --help                  Print this help and exit\n"
    "      --version               Print the version and exit\n";

/* ---- sending --------------------------------------------------------------------------------- */

static size_t lines(const struct logger *g)
{
    return g->ends.len / sizeof(size_t);
}

static size_t end_of(const struct logger *g, size_t line)
{
    size_t end;

    memcpy(&end, g->ends.data + line * sizeof(end), sizeof(end));
    return end;
}

static int drop_too_long(struct logger *g, size_t n)
{
    if (g->too_long++ == 0)
        log_warn("a line is too long for a datagram container=%.12s bytes=%zu",
                 g->target->container_id, n);
    return 0;
}

/* Like link_send(), but a message that is too long is counted and dropped. */
static int send_datagram(struct logger *g, const void *p, size_t n, struct sw_err *err)
{
    int r = link_send(&g->link, p, n, err);

    return r == -EMSGSIZE ? drop_too_long(g, n) : r;
}

static int send_chunks(struct logger *g, const uint8_t *p, size_t n, struct sw_err *err)
{
    uint8_t id[8];
    int r = 0;

    if (n > (size_t)GELF_CHUNKS_MAX * (GELF_CHUNK - GELF_CHUNK_HEAD))
        return drop_too_long(g, n);
    sw_random(id, sizeof(id));
    for (size_t i = 0; r == 0; i++) {
        sw_buf_clear(&g->datagram);
        if (!gelf_chunk(p, n, id, i, &g->datagram))
            break;
        r = send_datagram(g, g->datagram.data, g->datagram.len, err);
    }
    return r;
}

static int send_message(struct logger *g, const uint8_t *p, size_t n, struct sw_err *err)
{
    struct sw_buf small = SW_BUF_INIT;
    int r;

    if (g->deflater != NULL) {
        deflater_run(g->deflater, p, n, &small);
        if (sw_buf_failed(&small)) {
            sw_buf_fini(&small);
            return sw_err_set(err, -ENOMEM, "compress");
        }
        p = small.data;
        n = small.len;
    }
    r = g->ops == &gelf_ops && n > GELF_CHUNK ? send_chunks(g, p, n, err)
                                              : send_datagram(g, p, n, err);
    sw_buf_fini(&small);
    return r;
}

static int send_messages(struct logger *g, struct sw_err *err)
{
    int r = 0;

    for (; r == 0 && g->sent < lines(g); g->sent += r == 0) {
        size_t from = g->sent > 0 ? end_of(g, g->sent - 1) : 0;
        size_t n = end_of(g, g->sent) - from;

        r = n > 0 ? send_message(g, g->batch.data + from, n, err) : 0;
    }
    return r;
}

/* Wait for fluentd's acknowledgement, which covers the whole batch. */
static int await_ack(struct logger *g, const char *chunk, struct sw_err *err)
{
    uint8_t answer[64];
    size_t len = 0;

    for (;;) {
        long n = link_receive(&g->link, answer + len, sizeof(answer) - len, err);
        int r;

        if (n < 0)
            return (int)n;
        len += (size_t)n;
        r = fluentd_ack(answer, len, chunk);
        if (r > 0)
            return 0;
        if (r < 0 || len == sizeof(answer))
            return sw_err_set(err, SW_E_PROTOCOL, "unexpected acknowledgement from the server");
    }
}

static int send_batch(struct logger *g, const char *chunk, struct sw_err *err)
{
    int r = link_open(&g->link, err);

    if (r == 0)
        r = g->link.datagrams ? send_messages(g, err)
                              : link_send(&g->link, g->batch.data, g->batch.len, err);
    return r == 0 && g->format.ack ? await_ack(g, chunk, err) : r;
}

static void report_server_down(struct logger *g, const struct sw_err *why)
{
    char name[SW_LOG_HOST_MAX + 32];

    if (g->down_since_ns != 0)
        return;
    g->down_since_ns = sw_mono_ns();
    link_name(&g->link, name, sizeof(name));
    log_warn("log server does not answer container=%.12s address=%s: %s", g->target->container_id,
             name, why->msg);
}

static void report_server_up(struct logger *g)
{
    if (g->down_since_ns != 0)
        log_info("log server answers again container=%.12s after_s=%lld", g->target->container_id,
                 (long long)((sw_mono_ns() - g->down_since_ns) / SW_NS_PER_S));
    g->down_since_ns = 0;
    sw_backoff_reset(&g->pause);
}

/* Send the batch, with retries. Return: 0 once the server has it; SW_E_CANCELED. */
static int deliver(struct logger *g)
{
    uint8_t id[FORMAT_CHUNK_CHARS / 2];
    char chunk[FORMAT_CHUNK_CHARS + 1];
    struct sw_err err;

    sw_random(id, sizeof(id));
    sw_hex(id, sizeof(id), chunk);
    g->sent = 0;
    if (g->ops->wrap != NULL)
        g->ops->wrap(&g->format, &g->batch, lines(g), g->format.ack ? chunk : NULL);
    for (;;) {
        int r = send_batch(g, chunk, &err);

        if (r == 0) {
            report_server_up(g);
            return 0;
        }
        if (r == SW_E_CANCELED)
            return r;
        link_close(&g->link);
        report_server_down(g, &err);
        if (link_pause(&g->link, sw_backoff_next(&g->pause, sw_random_unit())) < 0)
            return SW_E_CANCELED;
    }
}

/* ---- reading --------------------------------------------------------------------------------- */

static bool add_line(void *arg, const struct log_line *l)
{
    struct logger *g = arg;
    size_t before = g->batch.len;

    g->ops->line(&g->format, l, &g->batch);
    if (g->batch.len > before)
        sw_buf_add(&g->ends, &g->batch.len, sizeof(g->batch.len));
    return g->batch.len < BATCH_BYTES;
}

static void report_lost_bytes(struct logger *g)
{
    if (g->source.lost > 0)
        log_warn("log was rotated away before it could be sent container=%.12s "
                 "lost_bytes=%llu",
                 g->target->container_id, (unsigned long long)g->source.lost);
    g->source.lost = 0;
}

/* A node may run many loggers, and most of them are idle, so return the memory. */
static void release_buffers(struct logger *g)
{
    if (g->batch.cap < SMALL_BYTES)
        return;
    sw_buf_fini(&g->batch);
    sw_buf_fini(&g->ends);
    sw_heap_trim();
}

/* Return: 0; SW_E_CANCELED if swarmd has exited. */
static int wait_for_more(struct logger *g)
{
    struct pollfd fds[] = { { .fd = g->link.stop, .events = POLLIN },
                            { .fd = g->change, .events = POLLIN } };
    char events[4096];

    (void)poll(fds, 2, g->poll_ms);
    if (fds[0].revents != 0)
        return SW_E_CANCELED;
    if (fds[1].revents != 0 && link_pause(&g->link, GATHER_MS) < 0)
        return SW_E_CANCELED;
    while (read(g->change, events, sizeof(events)) > 0)
        continue;
    return 0;
}

/* Return: 0 when the container has exited and its whole log is sent; SW_E_CANCELED; < 0. */
static int run(struct logger *g, struct sw_err *err)
{
    for (;;) {
        int r;

        sw_buf_clear(&g->batch);
        sw_buf_clear(&g->ends);
        r = source_read(&g->source, add_line, g, err);
        report_lost_bytes(g);
        if (r < 0)
            return r;
        if (sw_buf_failed(&g->batch) || sw_buf_failed(&g->ends))
            return sw_err_set(err, -ENOMEM, "encode the log");
        if (lines(g) > 0 && deliver(g) < 0)
            return SW_E_CANCELED;
        if (r != SOURCE_MORE || ++g->batches == SAVE_BATCHES) {
            source_save_position(&g->source);
            g->batches = 0;
        }
        if (r == SOURCE_END)
            return 0;
        if (r != 0)
            continue;
        release_buffers(g);
        if (wait_for_more(g) < 0)
            return SW_E_CANCELED;
    }
}

/* ---- start ----------------------------------------------------------------------------------- */

static int read_target(struct logger *g, const char *bundle, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" WIRE_LOG_TO, bundle);
    int r = sw_file_read(path, TARGET_MAX, &bytes, err);

    if (r == SW_FILE_ABSENT)
        return sw_err_set(err, SW_E_NOT_FOUND, "%s does not exist", path);
    if (r == 0)
        r = pb_unpack(&swarm__v1__log_target__descriptor, bytes.data, bytes.len, &g->target, err);
    if (r == 0)
        g->ops = format_find(g->target->driver != NULL ? g->target->driver->name : "");
    return r == 0 && g->ops == NULL ? sw_err_set(err, SW_E_INVALID, "log driver has no server") : r;
}

static int set_up_link(struct logger *g, struct sw_err *err)
{
    const Swarm__V1__LogDriver *d = g->target->driver;
    struct link_tls files = { .ca = format_option(g->target, "syslog-tls-ca-cert"),
                              .cert = format_option(g->target, "syslog-tls-cert"),
                              .key = format_option(g->target, "syslog-tls-key") };
    SW_CLEANUP(sw_free_ptr)
    struct sw_log_option *o = sw_calloc(d->n_options + 1, sizeof(*o));
    struct sw_log_address to;
    int r;

    for (size_t i = 0; i < d->n_options; i++) {
        o[i] = (struct sw_log_option){ d->options[i]->key, d->options[i]->value };
        /* the value is ignored */
        files.skip_verify |= strcmp(o[i].key, "syslog-tls-skip-verify") == 0;
    }
    r = sw_log_address(d->name, o, d->n_options, &to, err);
    if (r == 0)
        link_init(&g->link, &to, &files, STDIN_FILENO);
    return r;
}

static int set_up(struct logger *g, const char *bundle, struct sw_err *err)
{
    char epoch[FORMAT_ID_CHARS + 1];
    uint8_t id[FORMAT_ID_CHARS / 2];
    int r;

    sw_random(id, sizeof(id));
    sw_hex(id, sizeof(id), epoch);
    g->dir = open(bundle, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    g->change = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (g->dir < 0 || g->change < 0)
        return sw_err_errno(err, errno, "open '%s'", bundle);
    r = inotify_add_watch(g->change, bundle, IN_MODIFY | IN_CREATE | IN_MOVED_TO);
    g->poll_ms = r < 0 ? POLL_MS : REST_MS;
    r = read_target(g, bundle, err);
    if (r == 0)
        r = set_up_link(g, err);
    if (r == 0)
        r = format_init(&g->format, g->ops, g->target, g->link.to.scheme, (int)getpid(), epoch,
                        err);
    if (r == 0 && g->ops == &gelf_ops &&
        (g->format.gelf == GELF_GZIP || g->format.gelf == GELF_ZLIB)) {
        g->deflater = deflater_new(g->format.gelf == GELF_GZIP, g->format.level);
        if (g->deflater == NULL)
            r = sw_err_set(err, -ENOMEM, "compress");
    }
    return r == 0 ? source_open(&g->source, g->dir, err) : r;
}

int main(int argc, char **argv)
{
    static struct logger g;
    struct sw_err err;
    int r;

    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        (void)fputs("swarm-logger ", stdout);
        (void)puts(sw_version);
        return 0;
    }
    if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        (void)fputs(usage, stdout);
        return 0;
    }
    if (argc != 2 || argv[1][0] == '-') {
        (void)fputs("swarm-logger: expected exactly one argument, a directory\n"
                    "See 'swarm-logger --help'.\n",
                    stderr);
        return 2;
    }
    sw_log_init("swarm-logger", SW_LOG_INFO);
    sw_heap_frugal();
    (void)signal(SIGPIPE, SIG_IGN);
    sw_backoff_init(&g.pause, FIRST_MS, LONGEST_MS);
    r = set_up(&g, argv[1], &err);
    if (r == 0)
        r = logger_confine(link_socket_path(&g.link), &err);
    if (r == 0)
        r = run(&g, &err);
    if (r == SW_E_CANCELED)
        return WIRE_LOGGER_STOPPED;
    if (r < 0)
        log_error("can't send the log: %s", err.msg);
    return r < 0 ? 1 : 0;
}
