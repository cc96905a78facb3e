/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/candidate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/base/hook/hook.h"
#include "agent/net/address/election.h"
#include "agent/net/address/handover.h"
#include "agent/net/address/probe.h"
#include "common/base/ip.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define TICKS_PER_S      (1000 / ELECTION_TICK_MS)
#define CHECK_TICKS      (2 * TICKS_PER_S)
#define FORWARD_TICKS    (ADDRESS_HANDOVER_S * TICKS_PER_S)
#define ALIVE_PROBES     2 /* one may be lost; a failover needs at least two misses */
#define HOOK_TIMEOUT_MS  30000
#define HOOK_ATTEMPTS    3
#define HOOK_RETRY_TICKS TICKS_PER_S
#define HOOK_PAUSE_TICKS (60 * TICKS_PER_S) /* after the last attempt */
/* The provider routes to the previous holder until the hook of the new one has finished. */
#define HOOK_HANDOVER_TICKS (120 * TICKS_PER_S)

struct job { /* belongs to the worker thread while it runs */
    struct address_request request;
    char *hook;
    bool start_forwarding; /* to @previous */
    bool stop_forwarding;
    struct address_mac previous;
    bool has_rules; /* those of handover.h may exist; kept between jobs */
    struct address_interface interface;
    struct sw_err err;
};

struct take_hook {
    struct hook *running;
    uint64_t epoch; /* for which it has succeeded */
    unsigned attempts;
    unsigned wait_ticks;
    struct sw_err err; /* set during the pause after the last attempt */
};

struct address_candidate {
    struct addresses_options o;
    struct sw_ip ip;
    Swarm__V1__AddressOrder *order;
    bool assigned; /* the leader has sent an order since swarmd started */
    bool rebooted; /* it has sent none since the machine started */
    bool retired;  /* the leader has withdrawn it */
    struct election election;

    struct job job;
    bool working;
    bool freed;
    bool inspected;       /* the first job has finished */
    unsigned check_ticks; /* until the next job */
    struct address_interface interface;
    struct sw_err failure;

    int fd;
    bool probed; /* a probe was sent in the last tick */
    struct sw_err probe_failure;
    struct address_mac other;
    unsigned other_alive;   /* unanswered probes until @other counts as gone */
    unsigned forward_ticks; /* until the rules of handover.h are deleted */
    struct take_hook hook;
    Swarm__V1__AddressReport *reported;
};

static void advance(struct address_candidate *c);

static bool has_hook(const struct address_candidate *c)
{
    return c->order->hook[0] != '\0';
}

static const char *failure_of(const struct address_candidate *c)
{
    if (c->failure.code != 0)
        return c->failure.msg;
    if (c->probe_failure.code != 0)
        return c->probe_failure.msg;
    return c->hook.err.code != 0 ? c->hook.err.msg : "";
}

/* ---- probes ---- */

static void close_socket(struct address_candidate *c)
{
    if (c->fd >= 0)
        (void)close(c->fd);
    c->fd = -1;
    c->probed = false;
    c->other_alive = 0;
}

static bool send_packet(struct address_candidate *c, enum address_packet kind)
{
    struct sw_err *err = &c->probe_failure;

    err->code = 0;
    if (c->fd < 0)
        c->fd = address_probe_open(c->ip, &c->interface, err);
    if (c->fd >= 0 && address_probe_send(c->fd, kind, c->ip, &c->interface, err) == 0)
        return true;
    if (err->code == -ENOBUFS || err->code == -EAGAIN) /* the link is only congested */
        err->code = 0;
    else
        election_withdraw(&c->election);
    return false;
}

static void announce(struct address_candidate *c)
{
    if (!has_hook(c) && c->interface.present && c->election.announcements > 0 &&
        c->election.handover == 0 && send_packet(c, ADDRESS_ANNOUNCEMENT))
        c->election.announcements--;
}

/* The neighbors' caches have our MAC address. The other holder may announce its own late or never,
 * because its swarmd is busy or stopped, or it is not a node. */
static void announce_other_holder(const struct address_candidate *c)
{
    struct address_interface other = c->interface;
    struct sw_err ignored;

    other.mac = c->other;
    (void)address_probe_send(c->fd, ADDRESS_ANNOUNCEMENT, c->ip, &other, &ignored);
}

/* After a reboot, the node has neither tasks nor the keys of the overlay until a leader sends them. */
static enum address_service service_of(const struct address_candidate *c)
{
    return c->rebooted ? ADDRESS_CANNOT_SERVE : c->o.service(c->o.arg, c->ip);
}

static void probe(struct address_candidate *c)
{
    const bool was_holder = c->election.holds;
    struct election_probe result = { .connected = c->o.is_connected(c->o.arg),
                                     .service = service_of(c) };

    if (c->probed) {
        result.answered =
            address_probe_receive(c->fd, c->ip, &c->interface, &c->other, &result.offered);
        result.higher_mac = memcmp(&c->other, &c->interface.mac, sizeof(c->other)) > 0;
        if (result.answered)
            c->other_alive = ALIVE_PROBES;
        else if (c->other_alive > 0)
            c->other_alive--;
        election_tick(&c->election, c->order, result);
        if (was_holder && !c->election.holds && result.answered)
            announce_other_holder(c);
    }
    announce(c);
    if (c->election.offering && c->interface.present)
        (void)send_packet(c, ADDRESS_OFFER);
    c->probed = send_packet(c, ADDRESS_PROBE);
}

/* ---- the hook ---- */

static void on_hook_done(void *arg, const struct sw_err *err)
{
    struct address_candidate *c = arg;

    c->hook.running = NULL;
    if (err == NULL) {
        c->hook = (struct take_hook){ .epoch = c->order->epoch };
        return;
    }
    log_warn("floating address not moved addr=%s: %s", c->order->address, err->msg);
    c->hook.wait_ticks = HOOK_RETRY_TICKS;
    if (++c->hook.attempts == HOOK_ATTEMPTS)
        c->hook = (struct take_hook){ .wait_ticks = HOOK_PAUSE_TICKS, .err = *err };
}

/* Without a session, the leader may already have chosen another holder. */
static void step_hook(struct address_candidate *c)
{
    const char *const args[] = { "take", c->order->address, NULL };
    const struct hook_options o = { c->o.loop, c->o.hook_dir,   c->order->hook,
                                    args,      HOOK_TIMEOUT_MS, on_hook_done,
                                    c };
    struct sw_err err;

    if (!c->assigned || c->order->role != ADDRESS_ROLE(HOLDER) || !c->interface.present ||
        !c->o.is_connected(c->o.arg))
        hook_cancel(sw_steal(c->hook.running));
    else if (c->order->confirmed)
        c->hook.epoch = c->order->epoch;
    else if (c->hook.running == NULL && c->hook.wait_ticks == 0 &&
             c->hook.epoch != c->order->epoch && hook_start(&c->hook.running, &o, &err) < 0)
        on_hook_done(c, &err);
}

static void extend_handover_for_hook(struct address_candidate *c)
{
    if (has_hook(c) && c->election.handover > 0)
        c->election.handover = HOOK_HANDOVER_TICKS;
}

/* ---- the interface ---- */

static void run_job(void *arg)
{
    struct address_candidate *c = arg;
    struct job *j = &c->job;
    struct sw_err err;

    j->err.code = c->o.check_policy(c->o.policy, c->ip, &j->err);
    if (j->err.code == 0 && j->request.routed)
        j->err.code = hook_check(c->o.hook_dir, j->hook, &j->err);
    if (j->err.code != 0)
        j->request.action = ADDRESS_REMOVE;
    if (j->err.code == 0 && j->start_forwarding) {
        j->has_rules = true;
        if (address_handover_start(c->ip, &j->interface, j->previous, &err) < 0)
            log_warn("open connections to a floating address not forwarded addr=%s: %s",
                     sw_ip_text(c->ip).s, err.msg);
    }
    if (address_interface_apply(&j->request, &j->interface, &err) < 0 && j->err.code == 0)
        j->err = err;
    if (j->has_rules && (j->stop_forwarding || !j->interface.present)) {
        address_handover_stop(c->ip);
        j->has_rules = false;
    }
}

static void on_job_done(void *arg)
{
    struct address_candidate *c = arg;
    const struct job *j = &c->job;
    const bool changed = j->interface.present != c->interface.present;

    c->working = false;
    sw_free(sw_steal(c->job.hook));
    if (c->freed) {
        sw_free(c);
        return;
    }
    if (changed)
        log_info("floating address %s addr=%s interface=%s",
                 j->interface.present ? "held" : "released", c->order->address, j->interface.name);
    if (j->interface.index != c->interface.index || j->err.code != 0)
        close_socket(c);
    c->interface = j->interface;
    c->failure = j->err;
    if (!c->inspected && c->interface.present) {
        election_adopt(&c->election, c->order);
        extend_handover_for_hook(c);
    }
    c->inspected = true;
    if (c->failure.code != 0)
        election_withdraw(&c->election);
    if (changed)
        announce(c);
    advance(c);
}

static void start_job(struct address_candidate *c)
{
    struct address_request *r = &c->job.request;

    *r = (struct address_request){ .ip = c->ip, .routed = has_hook(c), .action = ADDRESS_INSPECT };
    if (c->inspected)
        r->action = c->election.holds ? ADDRESS_ADD : ADDRESS_REMOVE;
    (void)snprintf(r->interface, sizeof(r->interface), "%s", c->order->interface);
    c->job.hook = sw_strdup(c->order->hook);
    c->job.start_forwarding =
        r->action == ADDRESS_ADD && !c->interface.present && c->other_alive > 0;
    if (c->job.start_forwarding)
        c->forward_ticks = FORWARD_TICKS;
    c->job.stop_forwarding = c->forward_ticks == 0;
    c->job.previous = c->other;
    c->check_ticks = CHECK_TICKS;
    c->working = true;
    (void)sw_work_queue(c->o.loop, SW_WORK_SHORT, run_job, on_job_done, c);
}

/* ---- the candidate ---- */

static void report(struct address_candidate *c)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AddressReport *r = pb_new(&swarm__v1__address_report__descriptor);

    r->epoch = c->order->epoch;
    r->holds = c->interface.present &&
               (has_hook(c) ? c->hook.epoch == r->epoch : election_is_sole_holder(&c->election));
    pb_set_string(&r->address, c->order->address);
    pb_set_string(&r->failure, failure_of(c));
    r->unanswered = !has_hook(c) && election_is_unanswered(&c->election, c->order);
    if (election_is_blocked(&c->election, c->order))
        r->occupant = sw_strdup(sw_mac_text(c->other.b).s);
    /* The outcome of an adoption or a conflict is known after the next probes. */
    if ((!has_hook(c) && c->election.holds && !r->holds) || pb_equal(r, c->reported))
        return;
    c->o.report(c->o.arg, r);
    pb_free(c->reported);
    c->reported = sw_steal(r);
}

static void advance(struct address_candidate *c)
{
    if (!c->working && (c->check_ticks == 0 ||
                        (c->failure.code == 0 && c->election.holds != c->interface.present)))
        start_job(c);
    if (has_hook(c))
        step_hook(c);
    if (c->inspected && !c->retired)
        report(c);
}

bool address_candidate_tick(struct address_candidate *c)
{
    if (c->retired && c->inspected && !c->working && !c->interface.present)
        return false;
    if (c->check_ticks > 0)
        c->check_ticks--;
    if (c->forward_ticks > 0)
        c->forward_ticks--;
    if (c->hook.wait_ticks > 0 && --c->hook.wait_ticks == 0)
        c->hook.err.code = 0;
    if (c->inspected && c->failure.code == 0) {
        if (has_hook(c))
            election_tick(&c->election, c->order, (struct election_probe){ 0 });
        else
            probe(c);
    }
    advance(c);
    return true;
}

void address_candidate_assign(struct address_candidate *c, const Swarm__V1__AddressOrder *order)
{
    if (order == NULL || order->epoch != c->order->epoch)
        hook_cancel(sw_steal(c->hook.running));
    if (order != NULL) {
        pb_free(c->order);
        c->order = pb_clone(order);
    } else {
        c->order->role = ADDRESS_ROLE(CHECK);
        c->order->epoch = 0;
        c->order->moving = false;
    }
    c->assigned = true;
    c->rebooted = false;
    c->retired = order == NULL;
    election_order(&c->election, c->order);
    extend_handover_for_hook(c);
    pb_free(sw_steal(c->reported));
    advance(c);
}

struct address_candidate *address_candidate_new(const struct addresses_options *o, struct sw_ip ip,
                                                const Swarm__V1__AddressOrder *order, bool rebooted)
{
    struct address_candidate *c = sw_calloc(1, sizeof(*c));

    c->o = *o;
    c->ip = ip;
    c->fd = -1;
    c->rebooted = rebooted;
    c->order = pb_clone(order);
    /* A standby that has taken over keeps the address when it gets the same order again. */
    c->election.epoch = order->preempt ? 0 : order->epoch;
    /* The previous swarmd may have exited during a handover. */
    c->job.has_rules = !has_hook(c);
    c->forward_ticks = FORWARD_TICKS;
    start_job(c);
    return c;
}

void address_candidate_free(struct address_candidate *c)
{
    close_socket(c);
    hook_cancel(c->hook.running);
    pb_free(c->order);
    pb_free(c->reported);
    c->freed = true;
    if (!c->working)
        sw_free(c);
}
