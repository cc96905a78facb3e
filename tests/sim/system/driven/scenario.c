/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - a cluster without faults that another program drives: tests/life/simulated_cluster.py.
 *
 * Each line on standard input is a command, and gets one line on standard output that begins with '{'. Both are JSON
 * objects. Time passes only during a command. The run ends with the input.
 *
 *   {"Method", "Target", "Headers", "Body"}  a request to the manager   {"Status", "Body"}, also of a whole stream
 *   {"Image", "Volumes"}                     declares an image          {}
 *   {"Milliseconds"}                         lets time pass             {}
 *   {"Task"}                                 looks into a container     {"Mounts": {target: content}, "Secrets"}
 *   {"Task", "Write": target}                writes there first         likewise */
#include "tests/sim/system/scenario.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/http/exchange.h"
#include "common/json/member.h"
#include "manager/view/revision.h"
#include "tests/sim/system/driven/mounts.h"
#include "tests/sim/system/network.h"

constexpr size_t HEADERS_MAX = 16;
constexpr int64_t RESPONSE_NS = SIM_S(3600); /* more than the slowest deploy of tests/life */

/* ---- requests -------------------------------------------------------------------------------- */

struct call {
    json_t *command;
    struct http_request *exchange;
    int status;
    struct sw_buf response;
    bool has_ended;
};

static void on_start(void *arg, const struct http_answer_head *head)
{
    struct call *c = arg;

    c->status = head->status;
    if (head->body != nullptr)
        sw_buf_add(&c->response, head->body, head->len);
    sw_free(head->body);
}

static size_t on_write(void *arg, const void *data, size_t len)
{
    sw_buf_add(&((struct call *)arg)->response, data, len);
    return 0;
}

static void on_read(void *, bool)
{
}

static void on_end(void *arg, enum http_end how)
{
    struct call *c = arg;

    if (how != HTTP_END_OK)
        sim_fail("the response to %s is cut off", sw_json_text(c->command, "Target"));
    c->has_ended = true;
}

static void send_request(void *arg)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    struct call *c = arg;
    const char *body = sw_json_text(c->command, "Body");
    struct http_header headers[HEADERS_MAX];
    struct http_exchange_head head = { .method = sw_json_text(c->command, "Method"),
                                       .target = sw_json_text(c->command, "Target"),
                                       .headers = headers,
                                       .body_len = (int64_t)strlen(body) };
    struct sw_err err;
    const char *name;
    json_t *value;

    json_object_foreach(json_object_get(c->command, "Headers"), name, value)
    {
        if (head.n_headers < HEADERS_MAX)
            headers[head.n_headers++] = (struct http_header){ name, json_string_value(value) };
    }
    if (http_exchange_new(&c->exchange, manager_router(cluster.managers[0]), &head, &ops, c, &err) <
        0)
        sim_fail("%s: %s", head.target, err.msg);
    if (!c->has_ended && *body != '\0')
        http_exchange_body(c->exchange, body, strlen(body));
    if (!c->has_ended)
        http_exchange_body_end(c->exchange);
}

static json_t *call(json_t *command)
{
    const int64_t deadline_ns = sim.now_ns + RESPONSE_NS;
    struct call c = { .command = command };
    json_t *result;

    (void)sim_post(cluster.managers[0]->manager_process, SIM_US(100), send_request, &c);
    while (!c.has_ended && sim.now_ns < deadline_ns)
        sim_run(SIM_MS(1));
    if (!c.has_ended)
        sim_fail("the response to %s does not end: %s", sw_json_text(command, "Target"),
                 sw_buf_str(&c.response));
    sim_note("%s %s: %d", sw_json_text(command, "Method"), sw_json_text(command, "Target"),
             c.status);
    result = json_pack("{s:i,s:s}", "Status", c.status, "Body", sw_buf_str(&c.response));
    sw_buf_fini(&c.response);
    return result;
}

/* ---- containers ------------------------------------------------------------------------------ */

static json_t *list_secrets(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, nullptr);
    json_t *list = json_object();

    for (size_t i = 0; i < spec->container->n_secrets; i++) {
        const struct revision_ref ref = revision_ref_at(spec, i);
        const struct view_object *o = revision_find(cluster.committed, ref.key, ref.number);
        const Swarm__V1__Secret *secret = o != nullptr ? o->msg : nullptr;

        if (secret == nullptr)
            sim_fail("the secret %s of a running task is gone", spec->container->secrets[i]->name);
        (void)json_object_set_new(
            list, spec->container->secrets[i]->name,
            json_stringn((const char *)secret->spec->data.data, secret->spec->data.len));
    }
    return list;
}

static json_t *enter(const json_t *command)
{
    const struct view_task *t = nullptr;

    sw_list_each(l, view_list(cluster.committed, VIEW_TASK))
    {
        struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (strcmp(o->id, sw_json_text(command, "Task")) == 0)
            t = view_as_task(o);
    }
    if (t == nullptr)
        sim_fail("there is no task %s", sw_json_text(command, "Task"));
    if (json_object_get(command, "Write") != nullptr)
        driven_write(t->o->key, sw_json_text(command, "Write"));
    return json_pack("{s:o,s:o}", "Mounts", driven_list_mounts(t->o->key), "Secrets",
                     list_secrets(t));
}

/* ---- the run --------------------------------------------------------------------------------- */

static json_t *obey(json_t *command)
{
    if (json_object_get(command, "Method") != nullptr)
        return call(command);
    if (json_object_get(command, "Task") != nullptr)
        return enter(command);
    if (json_object_get(command, "Image") != nullptr)
        driven_add_image(sw_json_text(command, "Image"), json_object_get(command, "Volumes"));
    else
        sim_run(SIM_MS(sw_json_int(command, "Milliseconds")));
    return json_object();
}

void scenario_driven(void)
{
    char *line = nullptr;
    size_t size = 0;

    cluster.plan = (struct plan){ .managers = 1,
                                  .workers = (unsigned)sim_below(3),
                                  .disk_ns = SIM_MS(1),
                                  .snapshot_entries = 1000,
                                  .trailing_entries = 20,
                                  .piece_bytes = 64 << 10,
                                  .small_cluster = 100,
                                  .stable = true,
                                  .volumes = true,
                                  .driven = true };
    network = (struct network_settings){ .latency_ns = SIM_US(200),
                                         .send_buffer = 256 << 10,
                                         .packet_max = 64 << 10 };
    cluster.healed = true;
    scenario_form_cluster();
    sim_run(SIM_S(5));
    while (getline(&line, &size, stdin) > 0) {
        json_auto_t *command = json_loads(line, 0, nullptr);
        json_auto_t *result = command != nullptr ? obey(command) : nullptr;

        if (result == nullptr || json_dumpf(result, stdout, JSON_COMPACT) < 0 || puts("") < 0)
            sim_fail("cannot answer %s", line);
    }
    free(line);
}
