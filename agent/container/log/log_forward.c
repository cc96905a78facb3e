/* SPDX-License-Identifier: Apache-2.0
 * log_forward.c - a log that leaves the node: swarm-logger, one for each container whose driver sends.
 *
 *   made      what is to be said of it, in the bundle
 *   runs      a program reads the log's files and sends them; a crash is followed by the next one
 *   ended     it sends the rest and ends
 *   removed   the files wait for that, but not for long
 *
 * It ends with us, and the next swarmd starts another, which goes on where the first one was. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/log/log_options.h"
#include "agent/container/spec/spec.h"
#include "agent/sandbox/core/wire.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/time.h"
#include "common/io/backoff.h"
#include "common/log/log.h"
#include "common/rules/log_driver.h"
#include "proto/pb.h"

#define REST_MS    2000 /* so long a removal waits for what is not sent yet */
#define FIRST_MS   500
#define LONGEST_MS 60000

struct ctr_log_forwarder {
    struct ctr *b;
    uv_process_t *process; /* NULL: none runs. Its data: the sender, NULL: that is gone */
    int stop;              /* it ends when this is closed */
    struct sw_timer timer; /* for the next one, or for the end of @removed's patience */
    struct sw_backoff pause;
    void (*removed)(struct ctr *b); /* NULL: the container stays */
};

static void start(struct ctr_log_forwarder *s);

static bool sends(const struct ctr *b)
{
    const Swarm__V1__LogDriver *d = ctr_spec(b)->log_driver;

    return d != NULL && sw_log_driver_sends(d->name) && b->all->logger != NULL;
}

static char *target_path(const struct ctr *b)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(b);

    return bundle != NULL ? sw_asprintf("%s/" WIRE_LOG_TO, bundle) : NULL;
}

/* ---- what is said of it ---------------------------------------------------------------------- */

int ctr_log_forward_prepare(const struct ctr *b, const struct spec *spec,
                            const struct image_config *image, struct sw_err *err)
{
    const struct container_spec *c = spec_container(spec);
    const struct log_source source = { .ctr = ctr_spec(b),
                                       .image = image,
                                       .env = c->env,
                                       .argv = c->argv,
                                       .container_id = b->id,
                                       .hostname = b->all->hostname,
                                       .created_ns =
                                           b->created_ns != 0 ? b->created_ns : sw_now_ns() };
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    Swarm__V1__LogTarget *t;
    int r;

    if (!sends(b))
        return 0;
    t = log_target(&source);
    r = t != NULL ? pb_pack(t, &bytes) : -ENOMEM;
    pb_free(t);
    path = target_path(b);
    if (r < 0 || path == NULL)
        return sw_err_set(err, -ENOMEM, "prepare a log");
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    r = fd >= 0 ? sw_write_all(fd, bytes.data, bytes.len) : -errno;
    return r < 0 ? sw_err_errno(err, -r, "write '%s'", path) : 0;
}

/* ---- the program ----------------------------------------------------------------------------- */

static void on_closed(uv_handle_t *h)
{
    sw_free(h);
}

/* Of a container that may start again, the next log begins anew. */
static void all_is_sent(struct ctr *b)
{
    SW_CLEANUP(sw_free_ptr) char *path = b->stage == CTR_DEAD ? target_path(b) : NULL;

    if (path != NULL)
        (void)unlink(path);
}

static void leave(struct ctr_log_forwarder *s)
{
    void (*removed)(struct ctr * b) = s->removed;
    struct ctr *b = s->b;

    ctr_log_forward_free(b);
    removed(b);
}

static void on_exit(uv_process_t *p, int64_t status, int sig)
{
    struct ctr_log_forwarder *s = p->data;

    uv_close((uv_handle_t *)p, on_closed);
    if (s == NULL)
        return;
    s->process = NULL;
    sw_close_ptr(&s->stop);
    if (status != 0 || sig != 0)
        log_warn("swarm-logger ended container=%.12s status=%lld signal=%d", s->b->id,
                 (long long)status, sig);
    if (s->removed != NULL) {
        leave(s);
    } else if (status != 0 || sig != 0) {
        sw_timer_start(&s->timer, sw_backoff_next(&s->pause, sw_random_unit()));
    } else {
        sw_backoff_reset(&s->pause);
        if (s->b->stage == CTR_RUNNING) /* again */
            start(s);
        else
            all_is_sent(s->b);
    }
}

static int spawn(struct ctr_log_forwarder *s, int ours, int theirs, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(s->b);
    char *args[] = { s->b->all->logger, bundle, NULL };
    uv_stdio_container_t io[] = { { .flags = UV_INHERIT_FD, .data.fd = theirs },
                                  { .flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO },
                                  { .flags = UV_INHERIT_FD, .data.fd = STDERR_FILENO } };
    uv_process_options_t o = { .exit_cb = on_exit,
                               .file = s->b->all->logger,
                               .args = args,
                               .flags = UV_PROCESS_DETACHED,
                               .stdio_count = 3,
                               .stdio = io };
    uv_process_t *p = bundle != NULL ? sw_calloc(1, sizeof(*p)) : NULL;
    int r;

    if (p == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    r = uv_spawn(s->b->all->o.loop, p, &o);
    if (r < 0) {
        uv_close((uv_handle_t *)p, on_closed);
        return sw_err_set(err, r, "start %s: %s", s->b->all->logger, uv_strerror(r));
    }
    uv_unref((uv_handle_t *)p);
    p->data = s;
    s->process = p;
    s->stop = ours;
    return 0;
}

static void start(struct ctr_log_forwarder *s)
{
    struct sw_err err;
    int ends[2];
    int r;

    if (s->process != NULL)
        return;
    if (pipe2(ends, O_CLOEXEC) < 0) {
        r = sw_err_errno(&err, errno, "make a pipe");
    } else {
        ends[1] = sw_fd_aside(ends[1]);
        r = spawn(s, ends[1], ends[0], &err);
        (void)close(ends[0]);
        if (r < 0)
            (void)close(ends[1]);
    }
    if (r == 0)
        return;
    log_error("log of container=%.12s is not sent: %s", s->b->id, err.msg);
    sw_timer_start(&s->timer, sw_backoff_next(&s->pause, sw_random_unit()));
}

static void on_timer(void *arg)
{
    struct ctr_log_forwarder *s = arg;

    if (s->removed == NULL) {
        start(s);
        return;
    }
    log_warn("container removed before all of its log was sent container=%.12s", s->b->id);
    leave(s);
}

/* ---- for the container ----------------------------------------------------------------------------- */

void ctr_log_forward_start(struct ctr *b)
{
    struct sw_err err;

    if (!sends(b))
        return;
    if (b->sender == NULL) {
        b->sender = sw_calloc(1, sizeof(*b->sender));
        if (b->sender == NULL ||
            sw_timer_init(&b->sender->timer, b->all->o.loop, on_timer, b->sender, &err) < 0) {
            log_error("no memory to send the log of container=%.12s", b->id);
            sw_free(b->sender);
            b->sender = NULL;
            return;
        }
        b->sender->b = b;
        b->sender->stop = -1;
        sw_backoff_init(&b->sender->pause, FIRST_MS, LONGEST_MS);
    }
    start(b->sender);
}

void ctr_log_forward_found(struct ctr *b)
{
    SW_CLEANUP(sw_free_ptr) char *path = sends(b) ? target_path(b) : NULL;

    if (path != NULL && access(path, F_OK) == 0)
        ctr_log_forward_start(b);
}

bool ctr_log_forward_rest(struct ctr *b, void (*then)(struct ctr *b))
{
    struct ctr_log_forwarder *s = b->sender;

    if (s == NULL || s->process == NULL)
        return false;
    s->removed = then;
    sw_timer_start(&s->timer, REST_MS);
    return true;
}

void ctr_log_forward_free(struct ctr *b)
{
    struct ctr_log_forwarder *s = b->sender;

    if (s == NULL)
        return;
    b->sender = NULL;
    if (s->process != NULL)
        s->process->data = NULL;
    sw_close_ptr(&s->stop);
    sw_timer_fini(&s->timer);
    sw_free(s);
}
