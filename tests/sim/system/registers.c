/* SPDX-License-Identifier: Apache-2.0
 * registers.c - clients that use configs as registers and record their history.
 *
 * The value of a register is a label of its config, or 0 if there is no such config. No value is
 * written twice, so an update with the version from an earlier read is a compare-and-swap. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/parse.h"
#include "tests/sim/history/history.h"
#include "tests/sim/system/cluster.h"

#define REGISTERS 2
#define CLIENTS   4

struct client {
    struct node *only; /* if set, the client uses this manager and ends after @left operations */
    unsigned left;
    struct history_op op;
    struct {
        uint64_t value;
        json_int_t version;
    } seen[REGISTERS];
};

static struct history history;
static uint64_t last_value;

static void next_operation(void *arg);

static void record(struct client *c, enum history_kind kind, bool known)
{
    c->op.kind = kind;
    c->op.ret = known ? sim.now_ns : HISTORY_UNKNOWN;
    history_add(&history, &c->op);
    cluster.count.operations += known;
}

static void pause_client(struct client *c)
{
    if (c->only == NULL)
        (void)sim_post(NULL, sim_spread(SIM_MS(10), SIM_MS(2000)), next_operation, c);
    else if (c->left-- > 0)
        (void)sim_post(NULL, SIM_US(100), next_operation, c);
    else
        free(c);
}

static void record_read(struct client *c, json_t *config)
{
    const char *value = "0";
    json_int_t version = 0;

    if (config != NULL && json_unpack(config, "{s:{s:I},s:{s:{s:s}}}", "Version", "Index", &version,
                                      "Spec", "Labels", "value", &value) < 0)
        sim_fail("a config has lost its version or its label");
    c->op.value = sw_uint_or(value, 0);
    c->seen[c->op.key].value = c->op.value;
    c->seen[c->op.key].version = version;
    record(c, HISTORY_READ, true);
}

static void on_inspected(void *arg, int status, json_t *body)
{
    if (status == 200 || status == 404)
        record_read(arg, status == 200 ? body : NULL);
    pause_client(arg);
}

static void on_listed(void *arg, int status, json_t *body)
{
    size_t n = json_array_size(body);

    /* A config that is created again while the list is being sent can appear twice. */
    if (status == 200)
        record_read(arg, n > 0 ? json_array_get(body, n - 1) : NULL);
    pause_client(arg);
}

static void on_written(void *arg, int status, json_t *body)
{
    const char *message = json_string_value(json_object_get(body, "message"));
    bool refused = status == 404 || status == 409 ||
                   (message != NULL && strstr(message, "update out of sequence") != NULL);

    record(arg, refused ? HISTORY_MISMATCH : HISTORY_CAS, refused || status / 100 == 2);
    pause_client(arg);
}

static void on_removed(void *arg, int status, json_t *body)
{
    (void)body;
    if (status == 404)
        record_read(arg, NULL);
    else
        record(arg, HISTORY_WRITE, status == 204);
    pause_client(arg);
}

static void write_register(struct client *c, struct node *n, const char *name)
{
    char value[24];
    json_t *spec;

    c->op.expected = c->seen[c->op.key].value;
    c->op.value = ++last_value;
    (void)snprintf(value, sizeof(value), "%" PRIu64, c->op.value);
    spec = json_pack("{s:s,s:{s:s}}", "Name", name, "Labels", "value", value);
    if (c->op.expected != 0) {
        client_call(n, spec, on_written, c, "POST", "/configs/%s/update?version=%lld", name,
                    c->seen[c->op.key].version);
        return;
    }
    (void)json_object_set_new(spec, "Data", json_string("eA=="));
    client_call(n, spec, on_written, c, "POST", "/configs/create");
}

static void next_operation(void *arg)
{
    struct client *c = arg;
    struct node *n = c->only != NULL ? c->only : client_any_manager();
    uint64_t choice = sim_below(100);
    bool was_read = c->op.kind == HISTORY_READ;
    char name[16];

    if (!cluster.clients_active) {
        (void)sim_post(NULL, SIM_S(1), next_operation, c);
        return;
    }
    c->op = (struct history_op){ .key = was_read && choice < 50 ? c->op.key : sim_below(REGISTERS),
                                 .call = sim.now_ns };
    (void)snprintf(name, sizeof(name), "register%" PRIu64, c->op.key);
    if (choice < (was_read ? 50 : 10))
        write_register(c, n, name);
    else if (choice < 85)
        client_call(n, NULL, on_inspected, c, "GET", "/configs/%s", name);
    else if (choice < 97)
        client_call(n, NULL, on_listed, c, "GET", "/configs?filters={\"name\":[\"%s\"]}", name);
    else
        client_call(n, NULL, on_removed, c, "DELETE", "/configs/%s", name);
}

/* Stale reads are possible only in the short time in which two managers believe that they lead.
 * Additional clients then use each of them without a pause. */
static void watch_leaders(void *arg)
{
    unsigned leaders = 0;

    (void)arg;
    for (unsigned i = 0; i < cluster.n_managers; i++)
        leaders += manager_leads(cluster.managers[i]);
    for (unsigned i = 0; leaders > 1 && cluster.clients_active && i < cluster.n_managers; i++) {
        struct client *c;

        if (!manager_leads(cluster.managers[i]))
            continue;
        c = sim_alloc(sizeof(*c));
        c->only = cluster.managers[i];
        c->left = 4;
        pause_client(c);
    }
    (void)sim_post(NULL, leaders > 1 ? SIM_MS(150) : SIM_MS(20), watch_leaders, NULL);
}

void registers_start(void)
{
    static struct client clients[CLIENTS];

    for (unsigned i = 0; i < CLIENTS; i++)
        pause_client(&clients[i]);
    watch_leaders(NULL);
}

void registers_check(void)
{
    struct history_op stuck;

    if (history_check(&history, &stuck))
        return;
    history_explain(stdout, &history, &stuck);
    sim_fail("history: register %" PRIu64 " is not linearizable at %.6f s", stuck.key,
             (double)stuck.call / 1e9);
}
