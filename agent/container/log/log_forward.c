/* SPDX-License-Identifier: Apache-2.0
 * log_forward.c - run swarm-logger for each container whose log driver sends to a server.
 *
 * When the container is created, the log target (driver, options, metadata) is written into its
 * bundle. While it runs, swarm-logger reads the local log files and sends them; it is restarted if
 * it crashes. After the container has exited, swarm-logger sends the rest and exits too. Removing
 * the container waits for that, for at most FLUSH_MS.
 *
 * swarm-logger exits with swarmd. The next swarmd starts another, which resumes at the saved offset. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/log/log_options.h"
#include "agent/container/spec/spec.h"
#include "agent/sandbox/core/wire.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/time.h"
#include "common/io/helper.h"
#include "common/log/log.h"
#include "common/rules/log_driver.h"
#include "proto/pb.h"

#define FLUSH_MS 2000

static const struct sw_restart_policy policy = { .first_ms = 500,
                                                 .longest_ms = 60000,
                                                 .stable_ms = 60000 };

struct ctr_log_forwarder {
    struct ctr *ctr;
    struct sw_helper *process; /* NULL: none runs */
    int stop;                  /* its standard input: closing it makes the process exit */
    struct sw_restart restart; /* during a removal, its timer is the deadline for the flush */
    void (*removed)(struct ctr *ctr); /* continues the removal; NULL: none is waiting */
};

static void start(struct ctr_log_forwarder *s);

static bool sends(const struct ctr *ctr)
{
    const Swarm__V1__LogDriver *d = ctr_spec(ctr)->log_driver;

    return d != NULL && sw_log_driver_sends(d->name) && ctr->table->logger != NULL;
}

static char *target_path(const struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr);

    return sw_asprintf("%s/" WIRE_LOG_TO, bundle);
}

/* ---- the log target -------------------------------------------------------------------------- */

int ctr_log_forward_prepare(const struct ctr *ctr, const struct spec *spec,
                            const struct image_config *image, struct sw_err *err)
{
    const struct container_spec *c = spec_container(spec);
    const struct log_source source = { .ctr = ctr_spec(ctr),
                                       .image = image,
                                       .env = c->env,
                                       .argv = c->argv,
                                       .container_id = ctr->id,
                                       .hostname = ctr->table->hostname,
                                       .created_ns =
                                           ctr->created_ns != 0 ? ctr->created_ns : sw_now_ns() };
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    Swarm__V1__LogTarget *t;
    int r;

    if (!sends(ctr))
        return 0;
    t = log_target(&source);
    r = t != NULL ? pb_pack(t, &bytes) : -ENOMEM;
    pb_free(t);
    path = target_path(ctr);
    if (r < 0)
        return sw_err_set(err, -ENOMEM, "prepare a log");
    fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);
    r = fd >= 0 ? sw_write_all(fd, bytes.data, bytes.len) : -errno;
    return r < 0 ? sw_err_errno(err, -r, "write '%s'", path) : 0;
}

/* ---- the program ----------------------------------------------------------------------------- */

/* Without the target file, the next swarmd starts no logger for this container. The file is written
 * again when the container is started again. */
static void all_is_sent(struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *path = ctr->stage == CTR_DEAD ? target_path(ctr) : NULL;

    if (path != NULL)
        (void)unlink(path);
}

static void continue_removal(struct ctr_log_forwarder *s)
{
    void (*removed)(struct ctr * ctr) = s->removed;
    struct ctr *ctr = s->ctr;

    ctr_log_forward_free(ctr);
    removed(ctr);
}

static void on_logger_exit(void *arg, int64_t status, int sig)
{
    struct ctr_log_forwarder *s = arg;

    sw_close_ptr(&s->stop);
    if (status != 0 || sig != 0)
        log_warn("swarm-logger ended container=%.12s status=%lld signal=%d", s->ctr->id,
                 (long long)status, sig);
    if (s->removed != NULL) {
        continue_removal(s);
    } else if (status != 0 || sig != 0) {
        (void)sw_restart_later(&s->restart);
    } else {
        sw_backoff_reset(&s->restart.backoff);
        if (s->ctr->stage == CTR_RUNNING) /* restarted meanwhile */
            start(s);
        else
            all_is_sent(s->ctr);
    }
}

static int spawn(struct ctr_log_forwarder *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(s->ctr);
    const char *argv[] = { s->ctr->table->logger, bundle, NULL };
    struct sw_helper_options o = {
        .loop = s->ctr->table->o.loop, .argv = argv, .on_exit = on_logger_exit, .arg = s
    };
    int ends[2];
    int r;

    if (pipe2(ends, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "make a pipe");
    s->stop = ends[1];
    o.stdin_fd = ends[0];
    r = sw_helper_spawn(&s->process, &o, err);
    (void)close(ends[0]);
    if (r < 0)
        sw_close_ptr(&s->stop);
    return r;
}

static void start(struct ctr_log_forwarder *s)
{
    struct sw_err err;

    if (s->process != NULL)
        return;
    if (spawn(s, &err) == 0) {
        sw_restart_started(&s->restart);
        return;
    }
    log_error("log of container=%.12s is not sent: %s", s->ctr->id, err.msg);
    (void)sw_restart_later(&s->restart);
}

static void on_timer(void *arg)
{
    struct ctr_log_forwarder *s = arg;

    if (s->removed == NULL) {
        start(s);
        return;
    }
    log_warn("container removed before all of its log was sent container=%.12s", s->ctr->id);
    continue_removal(s);
}

/* ---- for the container ----------------------------------------------------------------------------- */

void ctr_log_forward_start(struct ctr *ctr)
{
    if (!sends(ctr))
        return;
    if (ctr->forwarder == NULL) {
        ctr->forwarder = sw_calloc(1, sizeof(*ctr->forwarder));
        sw_restart_init(&ctr->forwarder->restart, ctr->table->o.loop, &policy, on_timer,
                        ctr->forwarder);
        ctr->forwarder->ctr = ctr;
        ctr->forwarder->stop = -1;
    }
    start(ctr->forwarder);
}

void ctr_log_forward_resume(struct ctr *ctr)
{
    SW_CLEANUP(sw_free_ptr) char *path = sends(ctr) ? target_path(ctr) : NULL;

    if (path != NULL && access(path, F_OK) == 0)
        ctr_log_forward_start(ctr);
}

bool ctr_log_forward_drain(struct ctr *ctr, void (*then)(struct ctr *ctr))
{
    struct ctr_log_forwarder *s = ctr->forwarder;

    if (s == NULL || s->process == NULL)
        return false;
    s->removed = then;
    sw_timer_start(&s->restart.timer, FLUSH_MS);
    return true;
}

void ctr_log_forward_free(struct ctr *ctr)
{
    struct ctr_log_forwarder *s = ctr->forwarder;

    if (s == NULL)
        return;
    ctr->forwarder = NULL;
    sw_helper_detach(s->process);
    sw_close_ptr(&s->stop);
    sw_timer_fini(&s->restart.timer);
    sw_free(s);
}
