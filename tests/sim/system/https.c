/* SPDX-License-Identifier: Apache-2.0
 * https.c - HTTPS routes under faults: a node's end of METHOD_HTTPS, the oracle O16, and a scenario.
 *
 * Several services compete for a few hosts. acme.c issues their certificates. */
#include "tests/sim/system/https.h"

#include <string.h>

#include "common/base/parse.h"
#include "manager/view/status.h"
#include "proto/pb.h"
#include "swarm/v1/https.pb-c.h"
#include "tests/sim/system/acme.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/scenario.h"

#define HOSTS    4 /* h0 belongs to the service "s0", which never changes */
#define SERVICES 6
#define MANAGERS 3
#define WORKERS  3 /* the last one never gets the label */
#define ROUNDS   3

static struct proxy {
    struct sw_rpc_stream *stream;
    uint64_t sequence;
    struct route {
        uint64_t service; /* 0: there is no route */
        uint32_t port;    /* 0: it is blocked */
    } routes[HOSTS];
    bool has_options;
    bool has_default_certificate;
    bool has_certificate[HOSTS];
} proxies[SIM_HOSTS_MAX];
static uint64_t fixed_service;

/* ---- a node ---------------------------------------------------------------------------------- */

static size_t host_number(const char *route)
{
    return sw_uint_or(route + 1, 0);
}

static bool *has_certificate(struct proxy *p, const char *name)
{
    return name[0] == '*' ? &p->has_default_certificate : &p->has_certificate[host_number(name)];
}

static void on_update(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HttpsUpdate *u = NULL;
    const struct node *n = arg;
    struct proxy *p = &proxies[n->host.index];
    struct sw_err err;

    if (s != p->stream)
        return;
    if (pb_unpack(&swarm__v1__https_update__descriptor, bytes, len, &u, &err) < 0 ||
        u->sequence != ++p->sequence || u->complete != (p->sequence == 1))
        sim_fail("O16: %s got an update out of sequence", n->host.name);
    if (u->complete)
        *p = (struct proxy){ s, 1, .has_options = u->options != NULL };
    if (n == cluster.nodes[MANAGERS + WORKERS - 1] &&
        (p->has_options || u->n_routes + u->n_certificates > 0))
        sim_fail("O16: %s got routes without ever having the label", n->host.name);
    for (size_t i = 0; i < u->n_removed_certificates; i++)
        *has_certificate(p, u->removed_certificates[i]) = false;
    for (size_t i = 0; i < u->n_certificates; i++)
        *has_certificate(p, u->certificates[i]->name) = true;
    for (size_t i = 0; i < u->n_removed_routes; i++)
        p->routes[host_number(u->removed_routes[i])] = (struct route){ 0 };
    for (size_t i = 0; i < u->n_routes; i++)
        p->routes[host_number(u->routes[i]->host)] =
            (struct route){ u->routes[i]->service, u->routes[i]->blocked ? 0 : u->routes[i]->port };
    if (p->has_options && !u->more && p->routes[0].service != fixed_service)
        sim_fail("O16: a route that never changed has left its service on %s", n->host.name);
}

static void on_end(struct sw_rpc_stream *s, void *arg)
{
    (void)arg;
    sw_rpc_stream_end(s);
}

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = on_update, .on_end = on_end };
    struct node *n = sim.current->owner;

    (void)arg;
    proxies[n->host.index].stream = s;
    proxies[n->host.index].sequence = 0;
    sw_rpc_stream_set_cb(s, &cb, n);
}

const struct sw_rpc_method https_method = { .method = SWARM__V1__HTTPS_METHOD__METHOD_HTTPS,
                                            .name = "node.https",
                                            .allow = SW_RPC_MANAGER,
                                            .on_open = on_open };

void https_agent_started(const struct node *n)
{
    proxies[n->host.index] = (struct proxy){ 0 };
}

/* ---- actions --------------------------------------------------------------------------------- */

static const struct view_service *service_at(unsigned i)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("s%u", i);

    return view_as_service(view_by_name(cluster.committed, VIEW_SERVICE, name));
}

/* Port 0 makes the label invalid. */
static json_t *spec_of(unsigned service, uint64_t host, uint64_t port)
{
    return json_pack("{s:o,s:{s:o},s:{s:{s:s}}}", "Name", json_sprintf("s%u", service), "Labels",
                     "swarm.route",
                     json_sprintf("h%u.test,port=%u", (unsigned)host, (unsigned)port),
                     "TaskTemplate", "ContainerSpec", "Image", "stable:1");
}

static void change_service(void)
{
    unsigned i = 1 + (unsigned)sim_below(SERVICES - 1);
    const struct view_service *s = service_at(i);
    uint64_t host = sim_below(HOSTS);
    uint64_t port = sim_below(5);
    struct node *at = client_any_manager();

    if (s == NULL)
        client_call(at, spec_of(i, host, port), NULL, NULL, "POST", "/services/create");
    else if (sim_chance(20))
        client_call(at, NULL, NULL, NULL, "DELETE", "/services/%s", s->o->id);
    else
        client_call(at, spec_of(i, host, port), NULL, NULL, "POST",
                    "/services/%s/update?version=%llu%s", s->o->id,
                    (unsigned long long)s->s->meta->version,
                    sim_chance(20) ? "&rollback=previous" : "");
}

static void change_label(void)
{
    const struct view_node *n = node_object(cluster.nodes[MANAGERS + sim_below(WORKERS - 1)]);
    json_t *spec = json_pack("{s:s,s:s,s:{s:s}}", "Role", "worker", "Availability", "active",
                             "Labels", "swarm.https", sim_chance(50) ? "true" : "false");

    client_call(client_any_manager(), spec, NULL, NULL, "POST", "/nodes/%s/update?version=%llu",
                n->o->id, (unsigned long long)n->n->meta->version);
}

static void set_enabled(bool enabled)
{
    json_t *body = enabled ? json_pack("{s:{s:s,s:s}}", "ACME", "URL", "https://ca.test", "CA",
                                       "-----BEGIN CERTIFICATE-----AAAA-----END CERTIFICATE-----")
                           : json_object();

    client_call(client_any_manager(), body, NULL, NULL, "POST", "/https/%s",
                enabled ? "enable" : "disable");
}

/* ---- O16 at rest ----------------------------------------------------------------------------- */

static void check_attached(const struct view_service *s)
{
    sw_list_each(l, &s->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (status_wanted(t) && !status_ended(t) && t->n_networks != 1)
            sim_fail("O16: a task of %s is not on the ingress network", s->o->name);
    }
}

static struct route expected_route(size_t host, bool enabled)
{
    unsigned claims = 0, owners = 0;
    struct route route = { 0 };

    for (unsigned i = 0; i < SERVICES; i++) {
        const struct view_service *s = service_at(i);
        const char *label = s != NULL ? view_label(s->s->spec->annotations, "swarm.route") : NULL;

        if (s != NULL && s->s->n_routes != enabled)
            sim_fail("O16: %s has the status of %zu routes", s->o->name, s->s->n_routes);
        if (!enabled || label == NULL || host_number(label) != host)
            continue;
        check_attached(s);
        claims++;
        owners += s->s->routes[0]->owner;
        if (s->s->routes[0]->owner)
            route = (struct route){ s->o->key, (uint32_t)sw_uint_or(strrchr(label, '=') + 1, 0) };
        if ((s->s->routes[0]->problem[0] == '\0') != (s->s->routes[0]->owner && route.port != 0))
            sim_fail("O16: the problem of %s is \"%s\"", s->o->name, s->s->routes[0]->problem);
    }
    if (owners != (claims > 0))
        sim_fail("O16: h%zu has %u claims and %u owners", host, claims, owners);
    return route;
}

static void check_node(const struct node *n, bool enabled)
{
    const char *label = view_label(node_object(n)->n->spec->annotations, "swarm.https");
    bool serves = enabled && (n->is_manager || (label != NULL && strcmp(label, "true") == 0));
    const struct proxy *p = &proxies[n->host.index];

    if (p->has_default_certificate != serves)
        sim_fail("O16: %s lacks or wrongly has the default certificate", n->host.name);
    for (size_t host = 0; host < HOSTS; host++) {
        struct route want = expected_route(host, enabled);

        if (p->routes[host].service != (serves ? want.service : 0) ||
            p->routes[host].port != (serves ? want.port : 0))
            sim_fail("O16: %s has the wrong route for h%zu", n->host.name, host);
        if (serves ? want.port != 0 && !p->has_certificate[host] : p->has_certificate[host])
            sim_fail("O16: %s lacks or wrongly has the key of h%zu", n->host.name, host);
    }
}

/* ---- the scenario ---------------------------------------------------------------------------- */

static void run_round(void)
{
    faults_start();
    for (int64_t end_ns = sim.now_ns + SIM_S(30); sim.now_ns < end_ns;
         sim_run(sim_spread(SIM_MS(20), SIM_S(3)))) {
        if (sim_chance(10))
            set_enabled(sim_chance(75));
        else if (sim_chance(20))
            change_label();
        else
            change_service();
    }
    faults_heal();
    sim_run(SIM_S(30));
    change_service(); /* a difference after the last complete copy */
    sim_run(SIM_S(2));
    scenario_settle();
    acme_check();
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        check_node(cluster.nodes[i], view_cluster(cluster.committed)->https->enabled);
}

void scenario_https(void)
{
    cluster.plan =
        (struct plan){ .managers = MANAGERS,
                       .workers = WORKERS,
                       .faults = SW_BIT(FAULT_ISOLATE) | SW_BIT(FAULT_SPLIT) | SW_BIT(FAULT_RESET) |
                                 SW_BIT(FAULT_KILL_AGENT) | SW_BIT(FAULT_KILL_MANAGER) |
                                 SW_BIT(FAULT_STOP_MANAGER) | SW_BIT(FAULT_POWER) |
                                 SW_BIT(FAULT_PAUSE),
                       .fault_gap_ns = sim_spread(SIM_S(2), SIM_S(8)),
                       .disk_ns = SIM_MS(2),
                       .snapshot_entries = 100,
                       .trailing_entries = 20,
                       .piece_bytes = 64 << 10,
                       .small_cluster = 100,
                       .stable = true };
    network = (struct network_settings){ .latency_ns = sim_spread(SIM_US(100), SIM_MS(20)),
                                         .send_buffer = 256 << 10,
                                         .packet_max = 1400 };
    scenario_form_cluster();
    client_call(manager_leader(), spec_of(0, 0, 80), NULL, NULL, "POST", "/services/create");
    sim_run(SIM_S(5));
    fixed_service = service_at(0)->o->key;
    set_enabled(true);
    sim_run(SIM_S(5));
    for (int i = 0; i < ROUNDS; i++)
        run_round();
}
