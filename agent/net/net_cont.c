/* SPDX-License-Identifier: Apache-2.0
 * net_cont.c - containers, from the loop's side.
 *
 *   WAITING --tables here--> ATTACHING --job--> ATTACHED --net_detach--> LEAVING --job--> gone
 *      |                         |                                          ^
 *      +--- too late ---> gone   +--- job failed ---> gone                  |
 *      +-------------------------+------------ net_detach ------------------+
 *
 * The callback of an attach fires when WAITING or ATTACHING is left, whatever the way. An id whose
 * former bearer is still LEAVING can be attached again: jobs run in order. */
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>

#include "agent/net/kernel/proxy.h"
#include "agent/net/net_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/log/log.h"
#include "common/rules/limit.h"

#define CONT_WAIT_STEP_MS 100
#define DELETE_LINKS_MS   1000

static const struct sw_state cont_states[] = {
    [CONT_WAITING] = { "waiting", SW_BIT(CONT_ATTACHING) | SW_BIT(CONT_LEAVING) },
    [CONT_ATTACHING] = { "attaching", SW_BIT(CONT_ATTACHED) | SW_BIT(CONT_LEAVING) },
    [CONT_ATTACHED] = { "attached", SW_BIT(CONT_LEAVING) },
    [CONT_LEAVING] = { "leaving", 0 },
};
_Static_assert(SW_ARRAY_LEN(cont_states) == CONT_STATES, "one row per state");

static void cont_go(struct net_cont *c, enum net_cont_state next)
{
    assert(cont_states[c->state].next & SW_BIT(next));
    log_debug("container network container=%.12s %s -> %s", c->a.container_id,
              cont_states[c->state].name, cont_states[next].name);
    c->state = next;
}

static void cont_close_dns(struct net_cont *c)
{
    for (size_t i = 0; i < NETD_DNS_FDS; i++)
        sw_close_ptr(&c->dns[i]);
}

void net_cont_free(struct net_cont *c)
{
    sw_close_ptr(&c->ns);
    cont_close_dns(c);
    net_spec_free(&c->a);
    net_result_free(c->result);
    sw_free(c);
}

/* Tell the caller how the attach ended; the container may be gone afterwards. */
static void cont_report(struct net_cont *c, const struct sw_err *err)
{
    net_attach_cb cb = c->cb;

    c->cb = NULL;
    if (cb != NULL)
        cb(c->cb_arg, err->code == 0 ? c->result : NULL, err);
}

static void cont_forget(struct net_cont *c)
{
    if (sw_strmap_get(&c->net->conts, c->a.container_id) != c)
        return;
    sw_strmap_del(&c->net->conts, c->a.container_id);
    net_standalone_changed(c->net, &c->a);
    net_table_release(c->net, &c->a);
    net_instance_sweep_soon(c->net);
    net_ports_check_again(c->net);
}

static void cont_fail(struct net_cont *c, const struct sw_err *err)
{
    cont_forget(c);
    cont_report(c, err);
    net_cont_free(c);
}

/* -------------------------------------------------------------------------------------- attach */

struct attach_job {
    struct net_job job;
    struct net_cont *c;
    bool resolver;
    bool rules_failed; /* result */
    int dns[NETD_DNS_FDS];
    struct net_result *result;
};

/* The links are deleted at once, because the attach may be repeated in the same namespace. */
static void attach_undo(struct attach_job *a)
{
    kern_detach(a->job.net->kern, &a->c->a.container_id, 1);
    kern_delete_links(a->job.net->kern);
}

static void attach_container(struct net_job *j)
{
    struct attach_job *a = (struct attach_job *)j;
    struct kern_spec s = { .a = &a->c->a, .ns = a->c->ns, .adopt = a->c->adopt };
    struct kern_cont *k = NULL;

    a->c->ns = -1;
    j->result = kern_attach(j->net->kern, &s, &k, &j->err);
    if (j->result < 0)
        return;
    a->result = net_result_copy(&k->result);
    kern_proxy_open(j->net->kern, k, &a->c->a, a->result);
    /* An adopted container's sockets are in netd, unless that says otherwise. */
    if (!a->resolver || a->c->adopt)
        return;
    j->result = kern_resolver(j->net->kern, a->c->a.container_id, a->dns, &j->err);
    if (j->result < 0)
        attach_undo(a);
}

static void attach_run(struct net_job *j)
{
    struct kern *k = j->net->kern;
    uint64_t before = k->nft_failures;

    attach_container(j);
    if (j->result < 0 && k->nft_failures != before)
        ((struct attach_job *)j)->rules_failed = k->container_rules_failed = true;
}

static void cont_attached(struct net_cont *c, struct attach_job *a)
{
    struct sw_err none = { 0 };

    cont_go(c, CONT_ATTACHED);
    c->result = sw_steal(a->result);
    memcpy(c->dns, a->dns, sizeof(c->dns));
    net_local_changed(c->net, &c->a);
    net_netd_dns(c->net, c);
    cont_report(c, &none);
}

static void attach_done(struct net_job *j)
{
    struct attach_job *a = (struct attach_job *)j;
    struct net_cont *c = a->c;

    if (c->state == CONT_ATTACHING && net_netd_wait_for_taps(j, &c->a))
        return;
    if (c->state == CONT_LEAVING) { /* its detach job comes next and frees it */
        for (size_t i = 0; i < NETD_DNS_FDS; i++)
            sw_close_ptr(&a->dns[i]);
    } else if (j->result < 0) {
        if (a->rules_failed) /* the repair reports a node problem if it fails too */
            net_failed(j->net, "cannot install the rules of a container", &j->err);
        else
            j->net->failures++;
        net_ports_explain(j->net, &c->a, &j->err);
        cont_fail(c, &j->err);
    } else {
        cont_attached(c, a);
    }
    net_result_free(a->result);
}

static void cont_attach(struct net_cont *c)
{
    struct attach_job *a = sw_calloc(1, sizeof(*a));

    cont_go(c, CONT_ATTACHING);
    a->c = c;
    a->resolver = c->net->netd.client != NULL;
    a->dns[0] = a->dns[1] = a->dns[2] = a->dns[3] = -1;
    net_flush_now(c->net); /* its networks come before it */
    net_job_submit(c->net, &a->job, attach_run, attach_done);
}

/* ------------------------------------------------------------------------------------- waiting */

static bool cont_ready(const struct net_cont *c)
{
    if (!c->net->adopted || !net_standalone_resolve(c->net, &c->a))
        return false;
    for (size_t i = 0; i < c->a.n_attachments; i++)
        if (!net_has_table(c->net, c->a.attachments[i].network))
            return false;
    return true;
}

static void cont_too_late(struct net_cont *c)
{
    struct sw_err err;

    for (size_t i = 0; i < c->a.n_attachments; i++)
        if (c->a.attachments[i].network == 0) {
            sw_err_set(&err, SW_E_NOT_FOUND, "network %s not found", c->a.attachments[i].name);
            cont_fail(c, &err);
            return;
        } else if (!net_has_table(c->net, c->a.attachments[i].network)) {
            sw_err_set(&err, SW_E_NOT_FOUND, "network %llu is not known on this node",
                       (unsigned long long)c->a.attachments[i].network);
            cont_fail(c, &err);
            return;
        }
}

static void cont_check(struct net *net)
{
    struct net_cont *c;
    size_t it = 0;
    bool waiting = false;

    /* Callbacks may attach and detach: start again after each. */
    while ((c = sw_map_next(&net->conts, &it)) != NULL) {
        if (c->state != CONT_WAITING)
            continue;
        if (cont_ready(c) && !c->adopt &&
            !net_announce_is_done(net, &c->announcement, &c->a, NULL)) {
            waiting = true;
        } else if (cont_ready(c)) {
            cont_attach(c);
            it = 0;
        } else if (uv_now(net->loop) >= c->deadline_ms && net->adopted) {
            cont_too_late(c);
            it = 0;
        } else {
            waiting = true;
        }
    }
    if (waiting && !net->closing && !sw_timer_is_running(&net->wait))
        sw_timer_start(&net->wait, CONT_WAIT_STEP_MS);
}

void net_cont_wait_fire(void *arg)
{
    cont_check(arg);
    net_change_check(arg);
    net_instance_sweep(arg);
    net_table_sweep(arg);
}

static bool cont_waits_for(const struct net_cont *c, uint64_t key)
{
    for (size_t i = 0; c->state == CONT_WAITING && i < c->a.n_attachments; i++)
        if (c->a.attachments[i].network == key)
            return true;
    return false;
}

void net_cont_fail_on(struct net *net, uint64_t key, const struct sw_err *err)
{
    struct net_cont *c;

    /* Callbacks may attach and detach: start again after each. */
    for (size_t it = 0; (c = sw_map_next(&net->conts, &it)) != NULL;) {
        if (cont_waits_for(c, key)) {
            cont_fail(c, err);
            it = 0;
        }
    }
}

void net_standalone_refused(struct net *net, const char *container_id, const char *why)
{
    struct net_cont *c = sw_strmap_get(&net->conts, container_id);
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_INTERNAL, "Could not attach to network: %.200s", why);
    if (net_change_refused(net, container_id, &err) || c == NULL || c->state != CONT_WAITING)
        return;
    cont_fail(c, &err);
}

void net_cont_poll(struct net *net)
{
    if (!net->closing)
        sw_timer_start(&net->wait, 0); /* from the loop, never inside the caller's call */
}

/* --------------------------------------------------------------------------------------- public */

static int attach_check(const struct net_attach *a, struct sw_err *err)
{
    if (a->container_id == NULL || a->container_id[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "container without id");
    static_assert(SW_NETWORKS_MAX < NET_IFACE_MAX, "the gateway needs an interface too");
    if (a->n_attachments > SW_NETWORKS_MAX)
        return sw_err_set(err, SW_E_INVALID, "more than %d networks", SW_NETWORKS_MAX);
    for (size_t i = 0; i < a->n_ports; i++)
        if (a->ports[i].target == 0 ||
            (a->ports[i].proto != NET_TCP && a->ports[i].proto != NET_UDP &&
             a->ports[i].proto != NET_SCTP))
            return sw_err_set(err, SW_E_INVALID, "port %u", a->ports[i].target);
    return 0;
}

/* Reject duplicate networks. This runs after names have been resolved to keys. Key 0 is an overlay
 * network that the managers have yet to resolve. */
static int networks_check(const struct net_attach *a, struct sw_err *err)
{
    for (size_t i = 0; i < a->n_attachments; i++)
        for (size_t j = 0; j < i; j++)
            if (a->attachments[i].network != 0 &&
                a->attachments[i].network == a->attachments[j].network)
                return sw_err_set(err, SW_E_INVALID, "attached twice to one network");
    return 0;
}

/* @a is the caller's, which has the namespace. */
static int cont_open_ns(struct net_cont *c, const struct net_attach *a, struct sw_err *err)
{
    c->ns = a->netns_fd >= 0 ? fcntl(a->netns_fd, F_DUPFD_CLOEXEC, 3) : ns_open_pid(a->pid, err);
    if (c->ns < 0)
        return a->netns_fd >= 0 ? sw_err_errno(err, errno, "network namespace") : c->ns;
    return ns_foreign(c->ns, err) < 0 ? sw_err_wrap(err, "attach container %s", a->container_id)
                                      : 0;
}

int net_cont_add(struct net *net, const struct net_attach *a, bool adopt, net_attach_cb cb,
                 void *arg, struct sw_err *err)
{
    struct net_cont *c;

    if (net->closing)
        return sw_err_set(err, SW_E_CANCELED, "shutting down");
    if (attach_check(a, err) < 0)
        return err->code;
    if (sw_strmap_get(&net->conts, a->container_id) != NULL)
        return sw_err_set(err, SW_E_CONFLICT, "container %s is attached already", a->container_id);
    c = sw_calloc(1, sizeof(*c));
    net_spec_copy(&c->a, a);
    c->net = net;
    c->state = CONT_WAITING;
    c->dns[0] = c->dns[1] = c->dns[2] = c->dns[3] = c->ns = -1;
    if (net_local_resolve(net, &c->a, err) < 0 || networks_check(&c->a, err) < 0 ||
        cont_open_ns(c, a, err) < 0 || (!adopt && net_standalone_admit(net, &c->a, err) < 0)) {
        net_cont_free(c);
        return err->code;
    }
    err->code = 0; /* net_readopt() reads it later */
    sw_strmap_set(&net->conts, c->a.container_id, c);
    c->deadline_ms = uv_now(net->loop) + NET_TABLE_WAIT_MS;
    c->adopt = adopt;
    if (adopt) /* a table that was not saved comes with the session, which is opened afterwards */
        c->deadline_ms = uv_now(net->loop);
    c->cb = cb;
    c->cb_arg = arg;
    (void)net_standalone_resolve(net, &c->a); /* so that a previous address is requested again */
    net_standalone_changed(net, &c->a);
    net_cont_poll(net);
    return 0;
}

int net_attach(struct net *net, const struct net_attach *a, net_attach_cb cb, void *arg,
               struct sw_err *err)
{
    return net_cont_add(net, a, false, cb, arg, err);
}

const struct net_result *net_result_of(const struct net *net, const char *container_id)
{
    const struct net_cont *c = sw_strmap_get(&net->conts, container_id);

    return c != NULL && c->state == CONT_ATTACHED ? c->result : NULL;
}

void net_tables(const struct net *net, void (*visit)(void *arg, const Swarm__V1__NetworkTable *t),
                void *arg)
{
    const Swarm__V1__NetworkTable *config;
    const struct net_table *t;
    size_t it = 0;

    while ((t = sw_map_next(&net->tables, &it)) != NULL)
        visit(arg, t->msg);
    for (it = 0; (config = sw_map_next(&net->configs, &it)) != NULL;)
        visit(arg, config);
}

const Swarm__V1__NetworkTable *net_table_of(const struct net *net, uint64_t key)
{
    const struct net_table *t = sw_map_get(&net->tables, key);

    return t != NULL ? t->msg : NULL;
}

/* --------------------------------------------------------------------------------------- detach */

static void delete_links_run(struct net_job *j)
{
    kern_delete_links(j->net->kern);
}

/* Deleting a link blocks all other jobs for 10 to 40 ms, so a detach only sets its links down. By the
 * time that this timer fires, the kernel has usually deleted them along with their namespace. */
void net_cont_delete_links_fire(void *arg)
{
    net_job_submit(arg, NULL, delete_links_run, NULL);
}

/* Detaches that come while another job runs go together in one. */
struct detach_one {
    struct net_cont *c; /* NULL: nothing of that name */
    void (*done)(void *arg);
    void *arg;
};

struct detach_job {
    struct net_job job;
    struct detach_one *all;
    size_t n;
};

static void detach_run(struct net_job *j)
{
    struct detach_job *d = (struct detach_job *)j;
    SW_CLEANUP(sw_free_ptr) const char **ids = sw_calloc(d->n, sizeof(*ids));
    size_t n = 0;

    for (size_t i = 0; i < d->n; i++)
        if (d->all[i].c != NULL)
            ids[n++] = d->all[i].c->a.container_id;
    kern_detach(j->net->kern, ids, n);
}

static void detach_done(struct net_job *j)
{
    struct detach_job *d = (struct detach_job *)j;

    if (!j->net->closing && !sw_timer_is_running(&j->net->delete_links))
        sw_timer_start(&j->net->delete_links, DELETE_LINKS_MS);
    for (size_t i = 0; i < d->n; i++) {
        if (d->all[i].c != NULL)
            net_cont_free(d->all[i].c);
        if (d->all[i].done != NULL)
            d->all[i].done(d->all[i].arg);
    }
    sw_free(d->all);
}

/* The last job of the queue, when it is one of these and has not begun: anything before it keeps
 * its place, an attach of the same container above all. */
static struct detach_job *detach_join(struct net *net)
{
    struct sw_list *last = net->jobs.prev;
    struct net_job *j;

    if (sw_list_empty(&net->jobs))
        return NULL;
    j = sw_list_entry(last, struct net_job, link);
    return j->run == detach_run ? (struct detach_job *)j : NULL;
}

static void detach_submit(struct net *net, const struct detach_one *one)
{
    struct detach_job *d = detach_join(net);
    bool fresh = d == NULL;

    if (fresh)
        d = sw_calloc(1, sizeof(*d));
    sw_array_grow(d->all, d->n, 1);
    d->all[d->n++] = *one;
    if (fresh)
        net_job_submit(net, &d->job, detach_run, detach_done);
}

void net_detach(struct net *net, const char *container_id, void (*done)(void *arg), void *arg)
{
    struct net_cont *c = sw_strmap_get(&net->conts, container_id);
    struct detach_one one = { c, done, arg };
    struct sw_err err;

    detach_submit(net, &one);
    if (c == NULL)
        return;
    cont_forget(c);
    cont_go(c, CONT_LEAVING);
    net_local_changed(net, &c->a);
    net_netd_dns_gone(net, c->a.container_id);
    if (c->cb != NULL) {
        sw_err_set(&err, SW_E_CANCELED, "detached");
        cont_report(c, &err);
    }
}

void net_cont_close_all(struct net *net)
{
    struct net_cont *c;
    struct sw_err err;
    size_t it = 0;

    sw_err_set(&err, SW_E_CANCELED, "shutting down");
    while ((c = sw_map_next(&net->conts, &it)) != NULL) {
        cont_report(c, &err);
        if (c->state != CONT_ATTACHING) {
            cont_forget(c);
            net_cont_free(c);
        }
    }
}
