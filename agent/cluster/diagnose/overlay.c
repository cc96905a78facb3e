/* SPDX-License-Identifier: Apache-2.0
 *
 *   LISTING --the peers are known--> PINGING --not all is well--> WAITING --a path MTU is small--> SEARCHING
 *      \-- no peers, or an error -------\----------------------------\--------------------------------\--> done
 *
 * Each state ends with a report from swarm-netd. A request for one cannot be cancelled, so a probe
 * that is cancelled meanwhile is freed when the report arrives. */
#include "agent/cluster/diagnose/overlay.h"

#include "agent/cluster/diagnose/diagnose.h"
#include "agent/net/net_paths.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/timer.h"

#define FULL_MTU  1500u /* a smaller value may be an intermediate result of the search */
#define PROBES_MS 1100  /* of NET_PING_MS; by then a near peer has answered all probes */
#define SEARCH_MS 2500  /* the rest of that search, at 200 ms a round */

enum probe_state { PROBE_LISTING, PROBE_PINGING, PROBE_WAITING, PROBE_SEARCHING };

struct overlay_probe {
    struct overlay_probe_options o; /* done is NULL after a cancel */
    enum probe_state state;
    bool asking; /* on_report() will be called */
    struct sw_timer wait;
    uint64_t peers[OVERLAY_PEERS];
    Swarm__V1__PathsRequest selected; /* its nodes are @peers */
};

void overlay_probe_cancel(struct overlay_probe *p)
{
    if (p == NULL)
        return;
    p->o.done = NULL;
    sw_timer_fini(&p->wait);
    if (!p->asking)
        sw_free(p);
}

static void finish(struct overlay_probe *p, json_t *overlay, const struct sw_err *err)
{
    p->o.done(p->o.arg, overlay, err);
    overlay_probe_cancel(p);
}

static bool is_among(const uint64_t *keys, size_t n, uint64_t key)
{
    for (size_t i = 0; i < n; i++)
        if (keys[i] == key)
            return true;
    return false;
}

/* Keep the requested peers that are in @all, and fill up with the ones that follow the first request
 * in @all, so that different nodes choose different peers. */
static void select_peers(struct overlay_probe *p, const Swarm__V1__PathsReport *all)
{
    uint64_t chosen[OVERLAY_PEERS];
    size_t first = all->n_paths > 0 ? (size_t)(p->peers[0] % all->n_paths) : 0;
    size_t n = 0;

    for (size_t i = 0; i < all->n_paths && n < OVERLAY_PEERS; i++)
        if (is_among(p->peers, p->selected.n_nodes, all->paths[i]->node))
            chosen[n++] = all->paths[i]->node;
    for (size_t i = 0; i < all->n_paths && n < OVERLAY_PEERS; i++) {
        uint64_t key = all->paths[(first + i) % all->n_paths]->node;

        if (!is_among(chosen, n, key))
            chosen[n++] = key;
    }
    for (size_t i = 0; i < n; i++)
        p->peers[i] = chosen[i];
    p->selected.n_nodes = n;
}

static bool has_small_mtu(const Swarm__V1__PathsReport *r)
{
    for (size_t i = 0; i < r->n_paths; i++)
        if (r->paths[i]->kind == SWARM__V1__PEER_PATH__KIND__DIRECT && r->paths[i]->mtu < FULL_MTU)
            return true;
    return false;
}

static bool lacks_answers(const Swarm__V1__PathsReport *r)
{
    for (size_t i = 0; i < r->n_paths; i++)
        if (r->paths[i]->sent == 0 || r->paths[i]->received < r->paths[i]->sent)
            return true;
    return false;
}

static json_t *overlay_json(const Swarm__V1__PathsReport *r)
{
    json_t *paths = json_array();

    for (size_t i = 0; i < r->n_paths; i++) {
        const Swarm__V1__PeerPath *p = r->paths[i];

        (void)json_array_append_new(
            paths,
            json_pack("{s:I,s:o,s:b,s:I,s:I,s:I}", "Key", (json_int_t)p->node, "Addr",
                      diagnosis_text(p->addr), "Relayed",
                      p->kind == SWARM__V1__PEER_PATH__KIND__RELAYED, "Sent", (json_int_t)p->sent,
                      "Received", (json_int_t)p->received, "MTU", (json_int_t)p->mtu));
    }
    return json_pack("{s:o}", "Paths", paths);
}

static void start_ping(struct overlay_probe *p, const Swarm__V1__PathsReport *all)
{
    struct sw_err err;

    select_peers(p, all);
    if (net_start_ping(p->o.net, &p->selected, &err) < 0) {
        finish(p, NULL, &err);
        return;
    }
    p->state = PROBE_PINGING;
    sw_timer_start(&p->wait, PROBES_MS);
}

static void on_report(void *arg, const Swarm__V1__PathsReport *report, const struct sw_err *err)
{
    struct overlay_probe *p = arg;

    p->asking = false;
    if (p->o.done == NULL) {
        sw_free(p);
    } else if (report == NULL) {
        finish(p, NULL, err);
    } else if (p->state == PROBE_LISTING && report->n_paths > 0) {
        start_ping(p, report);
    } else if (p->state == PROBE_PINGING && (lacks_answers(report) || has_small_mtu(report))) {
        p->state = PROBE_WAITING;
        sw_timer_start(&p->wait, NET_PING_MS - PROBES_MS);
    } else if (p->state == PROBE_WAITING && has_small_mtu(report)) {
        p->state = PROBE_SEARCHING;
        sw_timer_start(&p->wait, SEARCH_MS);
    } else {
        finish(p, overlay_json(report), NULL);
    }
}

static void on_waited(void *arg)
{
    struct overlay_probe *p = arg;
    struct sw_err err;

    p->asking = true;
    if (net_get_paths(p->o.net, &p->selected, on_report, p, &err) < 0)
        on_report(p, NULL, &err);
}

int overlay_probe_start(struct overlay_probe **out, const struct overlay_probe_options *o,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct overlay_probe *p = sw_calloc(1, sizeof(*p));
    Swarm__V1__PathsRequest all = SWARM__V1__PATHS_REQUEST__INIT;

    p->o = *o;
    p->selected = all;
    p->selected.nodes = p->peers;
    p->selected.n_nodes = SW_MIN(o->request->n_peers, (size_t)OVERLAY_PEERS);
    for (size_t i = 0; i < p->selected.n_nodes; i++)
        p->peers[i] = o->request->peers[i];
    sw_timer_init(&p->wait, o->loop, on_waited, p);
    if (net_get_paths(o->net, &all, on_report, p, err) < 0) {
        sw_timer_fini(&p->wait);
        return err->code;
    }
    p->asking = true;
    *out = sw_steal(p);
    return 0;
}
