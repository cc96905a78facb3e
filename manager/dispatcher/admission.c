/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/admission.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/hostport.h"
#include "common/log/log.h"
#include "manager/dispatcher/liveness.h"
#include "manager/dispatcher/returned.h"
#include "manager/dispatcher/session.h"
#include "manager/view/node/release.h"
#include "manager/view/predicates.h"
#include "proto/machine.h"
#include "proto/pb.h"

#define CANDIDATES_MAX 8
#define CHECK_MS       50
#define PROBE_MS       30000
#define WAIT_MS        5000 /* longer than a node's reconnect back-off */
/* With an unchanged boot ID the machine has moved, unless a VM was copied with its memory. */
#define SAME_BOOT_WAIT_MS 1000
#define CONFLICT_NS       (30 * SW_NS_PER_S) /* longer than the time between two rejections */

struct candidate {
    struct sw_list link;
    struct session *s;
    struct sw_rpc_stream *stream;
    struct sw_rpc_peer peer;
    admission_done *admit;
    Swarm__V1__SessionRequest *request; /* NULL before the first message, like @machine */
    Swarm__V1__Machine *machine;
    struct sw_timer timer;
    unsigned waited_ms; /* counted in checks, so that a stall of this process does not count */
    struct node_request probe; /* to the machine that has the session */
    int64_t probed_ns;         /* monotonic */
    struct liveness *liveness; /* may be NULL */
};

static void candidate_free(struct candidate *c)
{
    node_request_cancel(&c->probe);
    liveness_free(c->liveness);
    sw_list_del(&c->link);
    sw_timer_fini(&c->timer);
    pb_free(c->request);
    pb_free(c->machine);
    sw_free(c);
}

static void note_conflict(struct session *s)
{
    s->admission.conflict_until_ns = sw_mono_ns() + CONFLICT_NS;
}

static bool has_conflict(const struct session *s)
{
    return sw_mono_ns() < s->admission.conflict_until_ns;
}

/* The node tries again. */
static void postpone(struct candidate *c, const char *why)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "%s", why);
    sw_rpc_stream_fail(c->stream, &err);
    candidate_free(c);
}

static void refuse(struct candidate *c, Swarm__V1__Machine *first)
{
    struct dispatcher *d = c->s->d;
    char id[SW_ID_CHARS + 1];

    sw_id_format(&c->peer.node_id, id);
    if (!c->s->admission.warned)
        log_warn("second machine with the identity of a node refused node=%s first=%s second=%s",
                 id, first->peer_addr, c->machine->peer_addr);
    c->s->admission.warned = true;
    note_conflict(c->s);
    returned_refuse(d, view_node(d->view, c->s->node),
                    &(struct returned_machine){ c->stream, &c->peer, c->request, first });
    candidate_free(c);
}

static void accept_candidate(struct candidate *c)
{
    struct admission *a = &c->s->admission;
    const Swarm__V1__NodeDescription *said = c->request->description;
    const Swarm__V1__Node *n = view_node(c->s->d->view, c->s->node)->n;
    struct sw_err too_old;

    /* An older stream of the same machine must not replace this one later. */
    sw_list_each_safe(l, &a->candidates)
    {
        struct candidate *older = sw_list_entry(l, struct candidate, link);

        if (older == c)
            break;
        if (older->machine == NULL || machine_equal(older->machine, c->machine))
            postpone(older, "a newer session of this node replaced this one");
    }
    pb_free(a->machine);
    a->machine = sw_steal(c->machine);
    a->warned = false;
    a->conflict_until_ns = 0;
    if (release_admit(c->s->d->view, said != NULL ? said : n->description, &too_old) < 0) {
        too_old.code = SW_E_PERMISSION; /* the only refusal that a node shows to its user */
        session_close(c->s, &too_old);
        lease_on_refused(c->s);
        register_refused(c->s, too_old.msg);
        sw_rpc_stream_fail(c->stream, &too_old);
    } else {
        if (c->waited_ms > 0)
            sw_rpc_stream_resume(c->stream);
        c->admit(c->s, c->stream, &c->peer, sw_steal(c->request));
    }
    candidate_free(c);
}

/* ---- calling the machine that has the session ------------------------------------------------ */

static void on_probe_reply(void *arg, const void *reply, const struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *first = NULL;
    const struct node_bytes *bytes = reply;
    struct candidate *c = arg;

    if (err == NULL)
        first = machine_unpack(bytes->data, bytes->len);
    if (first == NULL)
        return; /* the next check asks again */
    if (machine_equal(first, c->machine))
        accept_candidate(c);
    else
        refuse(c, first);
}

static void probe(struct candidate *c)
{
    const struct node_request_options o = { .conns = &c->s->d->conns,
                                            .node = c->s->node,
                                            .method = SWARM__V1__METHOD__METHOD_COMPARE_MACHINE,
                                            .priority = SW_RPC_URGENT,
                                            .deadline_ms = PROBE_MS,
                                            .message = c->machine,
                                            .done = on_probe_reply,
                                            .arg = c };

    c->probed_ns = sw_mono_ns();
    node_request_start(&c->probe, &o);
}

/* ---- the decision ---------------------------------------------------------------------------- */

static bool has_same_boot(const struct candidate *c)
{
    const Swarm__V1__Machine *last = c->s->admission.machine;

    return last != NULL && last->boot_id[0] != '\0' &&
           strcmp(last->boot_id, c->machine->boot_id) == 0;
}

static bool has_moved(const struct candidate *c, const Swarm__V1__Node *n)
{
    struct sw_hostport before;
    struct sw_hostport now;
    struct sw_err err;

    return sw_hostport_parse(n->manager != NULL ? n->manager->addr : node_peer_addr(n), 0, &before,
                             &err) == 0 &&
           sw_hostport_parse(c->machine->peer_addr, 0, &now, &err) == 0 &&
           strcmp(before.host, now.host) != 0;
}

/* Return: true if another machine seems to run as this node, although its swarmd does not answer. */
static bool other_seems_alive(const struct candidate *c, const Swarm__V1__Node *n)
{
    const struct session *s = c->s;
    const struct dispatcher_options *o = &s->d->o;
    struct sw_rpc_tcp_info tcp;

    if (has_same_boot(c))
        return false;
    if (s->stream != NULL && sw_rpc_conn_tcp_info(sw_rpc_stream_conn(s->stream), &tcp) &&
        tcp.ack_age_ms * SW_NS_PER_MS <= sw_mono_ns() - c->probed_ns + CHECK_MS * SW_NS_PER_MS)
        return true;
    return n->manager != NULL && has_moved(c, n) && o->is_reachable != NULL &&
           o->is_reachable(o->arg, n->manager->raft_id);
}

/* The keys of a data plane do not survive a reboot, so an answer cannot come from the candidate. */
static struct liveness_result ping_other_machine(struct candidate *c)
{
    const Swarm__V1__Machine *last = c->s->admission.machine;

    if (last == NULL || last->boot_id[0] == '\0' || c->machine->boot_id[0] == '\0' ||
        has_same_boot(c))
        return (struct liveness_result){ 0 };
    if (c->liveness == NULL)
        c->liveness = liveness_new(c->s, LIVENESS_WITH_MANAGER);
    return c->liveness != NULL ? liveness_poll(c->liveness) : (struct liveness_result){ 0 };
}

static bool must_wait(const struct candidate *c, const Swarm__V1__Node *n)
{
    const struct session *s = c->s;

    if (s->stream != NULL)
        return s->admission.machine != NULL && !machine_equal(s->admission.machine, c->machine);
    return !has_same_boot(c) && has_moved(c, n) && (!node_is_down(n) || other_seems_alive(c, n));
}

static void check(void *arg)
{
    struct candidate *c = arg;
    const Swarm__V1__Node *n = view_node(c->s->d->view, c->s->node)->n;
    bool expired = c->waited_ms >= (has_same_boot(c) ? SAME_BOOT_WAIT_MS : WAIT_MS);
    bool waits = must_wait(c, n);
    struct liveness_result ping = waits ? ping_other_machine(c) : (struct liveness_result){ 0 };

    if (!waits || (expired && ping.answered_ns == 0 && !other_seems_alive(c, n))) {
        accept_candidate(c);
        return;
    }
    if (ping.confirmed) {
        refuse(c, c->s->admission.machine);
        return;
    }
    if (expired) {
        note_conflict(c->s);
        postpone(c, "another machine may be running with the identity of this node");
        return;
    }
    if (c->waited_ms == 0) {
        sw_rpc_stream_pause(c->stream);
        sw_timer_init(&c->timer, c->s->d->loop, check, c);
    }
    if (c->s->stream != NULL && !node_request_in_flight(&c->probe))
        probe(c);
    if (!node_is_down(n) && !has_conflict(c->s))
        session_touch(c->s);
    c->waited_ms += CHECK_MS;
    sw_timer_start(&c->timer, CHECK_MS);
}

/* ---- the new stream -------------------------------------------------------------------------- */

static void on_request(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    struct candidate *c = arg;
    const Swarm__V1__NodeDescription *d;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__session_request__descriptor, bytes, len, &c->request, &err) < 0) {
        sw_rpc_stream_fail(stream, &err);
        candidate_free(c);
        return;
    }
    d = c->request->description;
    c->machine = machine_new(c->request->machine_boot_id, d != NULL ? d->peer_addr : "",
                             d != NULL ? d->hostname : "");
    check(c);
}

static void on_end(struct sw_rpc_stream *stream, void *arg)
{
    (void)stream;
    postpone(arg, "the node ended its session");
}

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    (void)stream;
    (void)err;
    candidate_free(arg);
}

void admission_start(struct session *s, struct sw_rpc_stream *stream,
                     const struct sw_rpc_peer *peer, admission_done *admit)
{
    static const struct sw_rpc_stream_cb cb = { on_request, on_end, NULL, on_close };
    struct sw_list *all = &s->admission.candidates;
    struct candidate *c = sw_malloc(sizeof(*c));
    size_t n = 0;

    if (!has_conflict(s))
        lease_on_open(s);
    sw_list_each(l, all) n++;
    if (n == CANDIDATES_MAX)
        postpone(sw_list_entry(all->next, struct candidate, link), "too many new sessions");
    *c = (struct candidate){ .s = s, .stream = stream, .peer = *peer, .admit = admit };
    sw_list_push_back(all, &c->link);
    sw_rpc_stream_set_cb(stream, &cb, c);
}

void admission_init(struct session *s)
{
    sw_list_init(&s->admission.candidates);
}

void admission_fini(struct session *s)
{
    sw_list_each_safe(l, &s->admission.candidates)
    {
        postpone(sw_list_entry(l, struct candidate, link), "the manager ended the session");
    }
    pb_free(sw_steal(s->admission.machine));
}
