/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/monitor/unsent.h"

#include <unistd.h>

#include "agent/container/ctr_priv.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/sock_diag.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/work.h"

#define POLL_MS 50

struct ctr_unsent {
    struct uv_loop_s *loop;
    int ns;
    struct sw_timer poll;
    int64_t until_ns;
    bool is_looking; /* another thread uses ns and has_data */
    bool has_data;
    void (*done)(void *arg); /* NULL once it is freed */
    void *arg;
};

static bool on_connection(void *arg, const struct sock_diag_conn *c)
{
    struct ctr_unsent *u = arg;

    u->has_data |= c->has_unacked_data && !sw_ip_equal(c->local, c->peer);
    return false;
}

/* Runs on a worker thread. syscalls: setns */
static void look(void *arg)
{
    struct ctr_unsent *u = arg;
    struct sw_err ignored;
    SW_CLEANUP(sw_close_ptr) int home = ns_open_self(&ignored);

    u->has_data = false;
    if (home >= 0)
        (void)sock_diag_visit(u->ns, home, on_connection, u, &ignored);
}

static void on_looked(void *arg)
{
    struct ctr_unsent *u = arg;

    u->is_looking = false;
    if (u->done == NULL)
        ctr_unsent_free(u);
    else if (u->has_data && sw_mono_ns() < u->until_ns)
        sw_timer_start(&u->poll, POLL_MS);
    else
        u->done(u->arg);
}

static void on_poll(void *arg)
{
    struct ctr_unsent *u = arg;

    u->is_looking = true;
    (void)sw_work_queue(u->loop, SW_WORK_SHORT, look, on_looked, u);
}

struct ctr_unsent *ctr_unsent_new(const struct ctr *ctr)
{
    struct sw_err ignored;
    SW_CLEANUP(sw_close_ptr) int ns = ns_open_pid(ctr->pid, &ignored);
    struct ctr_unsent *u;

    if (ctr_has_no_interfaces(ctr) || ns < 0 || ns_foreign(ns, &ignored) < 0)
        return NULL;
    u = sw_calloc(1, sizeof(*u));
    u->loop = ctr->table->o.loop;
    u->ns = sw_steal_fd(&ns);
    sw_timer_init(&u->poll, u->loop, on_poll, u);
    return u;
}

void ctr_unsent_wait(struct ctr_unsent *u, void (*done)(void *arg), void *arg)
{
    u->done = done;
    u->arg = arg;
    u->until_ns = sw_mono_ns() + CTR_DRAIN_MAX_MS * SW_NS_PER_MS;
    on_poll(u);
}

void ctr_unsent_free(struct ctr_unsent *u)
{
    if (u == NULL)
        return;
    u->done = NULL;
    if (u->is_looking)
        return;
    sw_timer_fini(&u->poll);
    close(u->ns);
    sw_free(u);
}
