/* SPDX-License-Identifier: Apache-2.0
 * Lists that span several turns of the loop, and the filters of GET /tasks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/http/exchange.h"
#include "manager/api/api.h"
#include "manager/api/forward.h"
#include "manager/api/list.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/unit/manager/api/control/fake.h"

#define MANY      10000 /* tasks: more than two slices can examine */
#define TURNS_MAX 100000

static struct {
    uv_loop_t loop;
    struct http_router *router[2]; /* the leader's, the follower's */
    struct api *api[2];
    struct sw_rpc_conn *conn[2];
    struct sw_rpc_method method;
    size_t written; /* bytes to all clients */
} t;

struct client {
    struct http_request *req; /* NULL once finished */
    enum http_end end;
    int status;
    struct sw_buf body;
    size_t unread;
    size_t most_unread;
};

/* ---- clients --------------------------------------------------------------------------------- */

static size_t on_write(void *transport, const void *data, size_t len)
{
    struct client *c = transport;

    sw_buf_add(&c->body, data, len);
    t.written += len;
    c->unread += len;
    c->most_unread = SW_MAX(c->most_unread, c->unread);
    return c->unread;
}

static void on_start(void *transport, const struct http_answer_head *head)
{
    ((struct client *)transport)->status = head->status;
    (void)on_write(transport, head->body, head->len);
    sw_free(head->body);
}

static void on_read(void *transport, bool on)
{
    (void)transport;
    (void)on;
}

static void on_end(void *transport, enum http_end how)
{
    struct client *c = transport;

    c->req = NULL;
    c->end = how;
}

static void ask_at(struct client *c, struct http_router *router, const char *target)
{
    static const struct http_exchange_ops ops = { on_start, on_write, on_read, on_end };
    const struct http_exchange_head head = { .method = "GET", .target = target };
    struct sw_err err;

    memset(c, 0, sizeof(*c));
    assert_int_equal(http_exchange_new(&c->req, router, &head, &ops, c, &err), 0);
}

static void ask(struct client *c, const char *target)
{
    ask_at(c, t.router[0], target);
}

static void turns(unsigned n)
{
    while (n-- > 0)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

static void drain(struct client *c)
{
    c->unread = 0;
    if (c->req != NULL)
        http_exchange_drained(c->req);
}

static void read_to_end(struct client *c)
{
    for (unsigned i = 0; i < TURNS_MAX && c->req != NULL; i++) {
        drain(c);
        turns(1);
    }
    assert_null(c->req);
}

static json_t *result(struct client *c)
{
    json_t *j;

    read_to_end(c);
    assert_int_equal(c->status, 200);
    assert_int_equal(c->end, HTTP_END_OK);
    j = json_loads(sw_buf_str(&c->body), JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(j);
    sw_buf_fini(&c->body);
    return j;
}

static json_t *get(const char *target)
{
    struct client c;

    ask(&c, target);
    return result(&c);
}

static size_t count(const char *target)
{
    json_auto_t *list = get(target);

    return json_array_size(list);
}

/* Like count(), for a list that must need no more than one slice. */
static size_t count_at_once(const char *target)
{
    json_auto_t *list = NULL;
    struct client c;

    turns(1);
    ask(&c, target);
    assert_null(c.req);
    list = result(&c);
    return json_array_size(list);
}

static void is_error(const char *target, int status, const char *text)
{
    struct client c;

    ask(&c, target);
    read_to_end(&c);
    assert_int_equal(c.status, status);
    assert_non_null(strstr(sw_buf_str(&c.body), text));
    sw_buf_fini(&c.body);
}

static void is_cut_off(struct client *c)
{
    assert_null(c->req);
    assert_int_equal(c->status, 200);
    assert_int_equal(c->end, HTTP_END_ABORT);
    assert_null(json_loads(sw_buf_str(&c->body), 0, NULL));
    sw_buf_fini(&c->body);
}

static const char *text_of(const json_t *o, const char *name)
{
    return json_string_value(json_object_get(o, name));
}

/* Return: a set of the IDs in @list, each of which must occur once. */
static json_t *ids_of(const json_t *list)
{
    json_t *ids = json_object();

    for (size_t i = 0; i < json_array_size(list); i++)
        assert_int_equal(json_object_set(ids, text_of(json_array_get(list, i), "ID"), json_true()),
                         0);
    assert_int_equal(json_object_size(ids), json_array_size(list));
    return ids;
}

/* ---- a leader and a follower that share one view --------------------------------------------- */

static bool yes(void *arg)
{
    (void)arg;
    return true;
}

static bool no(void *arg)
{
    (void)arg;
    return false;
}

static struct sw_rpc_conn *leader_conn(void *arg, struct sw_err *err)
{
    (void)arg;
    (void)err;
    return t.conn[1];
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    (void)err;
    (void)arg;
    t.conn[conn == t.conn[1]] = NULL;
}

static int setup_with(void **state, unsigned stall_ms)
{
    struct test_rpc_end follower = { .on_down = on_down };
    struct test_rpc_end leader;
    struct sw_err err;

    memset(&t, 0, sizeof(t));
    (void)fake_setup(state);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    for (size_t i = 0; i < 2; i++) {
        const struct http_router_options ro = { .engine = true };
        const struct api_options o = { .loop = &t.loop,
                                       .control = &f.c,
                                       .is_leader = i == 0 ? yes : no,
                                       .has_leader = yes,
                                       .leader_conn = leader_conn,
                                       .list_stall_ms = stall_ms };

        assert_int_equal(http_router_new(&t.router[i], &ro, &err), 0);
        t.api[i] = api_new(&o);
        assert_int_equal(api_add_routes(t.api[i], t.router[i], &err), 0);
    }
    t.method = (struct sw_rpc_method){
        SWARM__V1__METHOD__METHOD_API, "api", SW_RPC_MANAGER, 0, forward_on_open, NULL, t.router[0]
    };
    follower.sees.purpose = SW_RPC_NODE;
    follower.sees.kind = SW_RPC_MANAGER;
    leader = follower;
    leader.methods = &t.method;
    leader.n_methods = 1;
    test_rpc_pair(&t.loop, &leader, &follower, t.conn);
    turns(10);
    return 0;
}

static int setup(void **state)
{
    return setup_with(state, 0);
}

static int setup_short_stall(void **state)
{
    return setup_with(state, 1);
}

static int teardown(void **state)
{
    for (size_t i = 0; i < 2; i++)
        sw_rpc_conn_close(t.conn[i]);
    for (size_t i = 0; i < 2; i++)
        api_free(t.api[i]);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    for (size_t i = 0; i < 2; i++)
        http_router_free(t.router[i]);
    return fake_teardown(state);
}

static uint64_t deploy(const char *name, uint64_t replicas, const char *stack)
{
    Swarm__V1__Service *s = build_service(name, replicas);
    Swarm__V1__Annotations *a = s->spec->annotations;
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);
    uint64_t key;

    assert_int_equal(pb_set_string(&label->key, "stack"), 0);
    assert_int_equal(pb_set_string(&label->value, stack), 0);
    assert_int_equal(pb_add(&a->n_labels, &a->labels, label), 0);
    key = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    return key;
}

static uint64_t add_node(const char *name)
{
    return model_node(&f.m, name, 4000000000, 1 << 30);
}

/* ---- streaming ------------------------------------------------------------------------------- */

static void list_above_16_mib_passes_a_follower_in_bounded_memory(void **state)
{
    Swarm__V1__Service *s = build_service("web", 2000);
    json_auto_t *list = NULL;
    char image[10000];
    struct client c;

    (void)state;
    memset(image, 'x', sizeof(image) - 1);
    image[sizeof(image) - 1] = '\0';
    build_image(s, image);
    (void)model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    ask_at(&c, t.router[1], "/tasks");
    turns(500); /* the client does not read yet */
    assert_non_null(c.req);
    assert_true(sw_rpc_conn_queued(t.conn[0]) < 4 * API_SLICE_BYTES);
    list = result(&c);
    assert_true(t.written > (size_t)16 << 20);
    assert_true(c.most_unread < 3 * API_SLICE_BYTES);
    assert_int_equal(json_array_size(list), 2000);
}

static void unchanged_tasks_are_listed_once_while_others_come_and_go(void **state)
{
    uint64_t first = deploy("first", 1500, "a");
    json_auto_t *stable = NULL;
    json_auto_t *list = NULL;
    json_auto_t *ids = NULL;
    struct client c;

    (void)state;
    (void)deploy("stable", 1500, "a");
    stable = get("/tasks?filters={\"service\":[\"stable\"]}");
    ask(&c, "/tasks");
    turns(10);
    assert_non_null(c.req);
    model_scale(&f.m, first, 0); /* including the task at which the list has stopped */
    (void)deploy("late", 10, "a");
    list = result(&c);
    ids = ids_of(list);
    assert_int_equal(json_array_size(stable), 1500);
    for (size_t i = 0; i < 1500; i++)
        assert_non_null(json_object_get(ids, text_of(json_array_get(stable, i), "ID")));
    assert_in_range(json_array_size(list), 1501, 2999);
    assert_string_equal(text_of(json_array_get(list, json_array_size(list) - 1), "ServiceID"),
                        text_of(json_array_get(stable, 0), "ServiceID"));
}

static void concurrent_lists_share_a_turn_and_do_not_delay_a_short_one(void **state)
{
    struct client c[20];

    (void)state;
    (void)deploy("big", 3000, "a");
    (void)deploy("small", 2, "b");
    for (size_t i = 0; i < SW_ARRAY_LEN(c); i++)
        ask(&c[i], "/tasks");
    assert_true(t.written < 3 * API_SLICE_BYTES);
    for (unsigned n = 0; n < 40; n++) {
        t.written = 0;
        assert_int_equal(count_at_once("/tasks?filters={\"service\":[\"small\"]}"), 2);
        assert_true(t.written < 3 * API_SLICE_BYTES);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(c); i++) {
        assert_true(c[i].body.len > 0);
        http_exchange_gone(c[i].req);
        is_cut_off(&c[i]);
    }
}

static void too_many_long_lists_are_refused(void **state)
{
    static struct client c[API_LISTS_MAX];

    (void)state;
    (void)deploy("big", 3000, "a");
    for (size_t i = 0; i < API_LISTS_MAX; i++)
        ask(&c[i], "/tasks");
    is_error("/tasks", 503, "already sending 256 long lists");
    assert_int_equal(count("/services"), 1);
    for (size_t i = 1; i < API_LISTS_MAX; i++)
        http_exchange_gone(c[i].req);
    api_stop(t.api[0]);
    for (size_t i = 0; i < API_LISTS_MAX; i++)
        is_cut_off(&c[i]);
}

static void client_that_stops_reading_is_cut_off(void **state)
{
    struct client c;

    (void)state;
    (void)deploy("big", 3000, "a");
    ask(&c, "/tasks");
    for (unsigned i = 0; i < 1000 && c.req != NULL; i++)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    is_cut_off(&c);
}

static void failure_in_the_middle_is_not_a_shorter_list(void **state)
{
    struct client c;

    (void)state;
    (void)deploy("big", 5000, "a");
    ask(&c, "/tasks");
    view_told_reset(f.m.view);
    read_to_end(&c);
    is_cut_off(&c);
    ask_at(&c, t.router[1], "/tasks");
    turns(100);
    sw_rpc_conn_close(sw_steal(t.conn[0]));
    read_to_end(&c);
    is_cut_off(&c);
}

static void counts_and_endpoints_cover_a_large_service(void **state)
{
    uint64_t network = model_network(&f.m, "net", "10.64.0.0/16");
    Swarm__V1__Service *s = build_service("web", 5000);
    json_auto_t *services = NULL;
    json_auto_t *verbose = NULL;
    json_int_t running = 0;
    json_t *tasks = NULL;

    (void)state;
    for (char name[] = "a"; name[0] <= 'f'; name[0]++)
        (void)add_node(name);
    (void)model_network(&f.m, "unused", "10.65.0.0/24");
    build_network(s, network);
    (void)model_create(&f.m, VIEW_SERVICE, s);
    (void)deploy("other", 1, "a");
    services = get("/services?status=true");
    assert_int_equal(
        json_unpack(services, "[{s:{s:I}}]", "ServiceStatus", "RunningTasks", &running), 0);
    assert_int_equal(running, 5000);
    verbose = get("/networks/net?verbose=true");
    assert_int_equal(json_unpack(verbose, "{s:{s:{s:o}!}}", "Services", "web", "Tasks", &tasks), 0);
    assert_int_equal(json_array_size(tasks), 5000);
    assert_int_equal(count("/networks?filters={\"dangling\":[\"true\"]}"), 1);
}

/* ---- filters --------------------------------------------------------------------------------- */

static void filters_do_not_examine_other_tasks(void **state)
{
    char target[128];
    uint64_t small;

    (void)state;
    (void)add_node("a");
    (void)deploy("big", MANY, "a");
    (void)add_node("b");
    small = deploy("small", 2, "b");
    assert_int_equal(count_at_once("/tasks?filters={\"service\":[\"small\",\"small\"]}"), 2);
    assert_in_range(count_at_once("/tasks?filters={\"node\":[\"b\"]}"), 1, 2);
    assert_int_equal(count_at_once("/tasks?filters={\"label\":[\"stack=b\"]}"), 2);
    assert_int_equal(count_at_once("/tasks?filters={\"name\":[\"small.2.\"]}"), 1);
    assert_int_equal(count_at_once("/tasks?filters={\"name\":[\"sm\"]}"), 2);
    assert_int_equal(count_at_once("/tasks?filters={\"name\":[\"smaller\"]}"), 0);
    (void)snprintf(target, sizeof(target), "/tasks?filters={\"id\":[\"%.12s\"]}",
                   id_of(model_in_slot(&f.m, small, 1)));
    assert_int_equal(count_at_once(target), 1);
}

static void desired_state_matches_exactly(void **state)
{
    uint64_t web;

    (void)state;
    (void)add_node("a");
    web = deploy("web", 2, "a");
    model_report(&f.m, model_in_slot(&f.m, web, 1), TASK_STATE(FAILED));
    model_settle(&f.m); /* the replacement waits for the restart delay */
    assert_int_equal(count("/tasks?filters={\"desired-state\":[\"running\"]}"), 1);
    assert_int_equal(count("/tasks?filters={\"desired-state\":[\"Ready\"]}"), 1);
    assert_int_equal(count("/tasks?filters={\"desired-state\":[\"accepted\"]}"), 0);
    assert_int_equal(count("/tasks?filters={\"desired-state\":[\"shutdown\",\"ready\"]}"), 2);
    is_error("/tasks?filters={\"desired-state\":[\"up\"]}", 400, "Invalid desired-state filter");
    is_error("/nodes?filters={\"role\":[\"boss\"]}", 400, "Invalid role filter");
    assert_int_equal(count("/tasks?filters={\"runtime\":[\"plugin\"]}"), 0);
}

static void task_of_a_down_node_is_shown_as_shut_down(void **state)
{
    uint64_t node = add_node("a");
    json_auto_t *list = NULL;

    (void)state;
    (void)model_create(&f.m, VIEW_SERVICE, build_global("agent"));
    model_run(&f.m);
    model_node_state(&f.m, node, NODE_STATE(DOWN));
    model_settle(&f.m);
    assert_int_equal(count("/tasks?filters={\"desired-state\":[\"running\"]}"), 0);
    list = get("/tasks");
    assert_string_equal(text_of(json_array_get(list, 0), "DesiredState"), "shutdown");
    model_node_state(&f.m, node, NODE_STATE(READY));
    assert_int_equal(count("/tasks?filters={\"desired-state\":[\"running\"]}"), 1);
}

static void removed_service_is_not_found_but_its_tasks_keep_their_labels(void **state)
{
    json_auto_t *list = NULL;
    json_auto_t *ids = NULL;
    char target[128];
    struct client c;
    uint64_t web;

    (void)state;
    (void)add_node("a");
    web = deploy("web", 2000, "a");
    (void)snprintf(target, sizeof(target), "/tasks?filters={\"service\":[\"%s\"]}", id_of(web));
    ask(&c, "/tasks?filters={\"label\":[\"stack=a\"]}");
    turns(10);
    assert_non_null(c.req);
    model_delete(&f.m, web);
    list = result(&c);
    ids = ids_of(list);
    assert_int_equal(json_object_size(ids), 2000);
    assert_int_equal(count("/tasks?filters={\"label\":[\"stack=a\"]}"), 2000);
    is_error(target, 404, "not found");
    is_error("/tasks?filters={\"node\":[\"no-such\"]}", 404, "node no-such not found");
}

static void task_history_of_a_removed_service_is_not_listed(void **state)
{
    json_auto_t *list = NULL;
    uint64_t web;

    (void)state;
    (void)add_node("a");
    web = deploy("web", 2, "a");
    model_report(&f.m, model_in_slot(&f.m, web, 1), TASK_STATE(FAILED));
    assert_int_equal(count("/tasks"), 2);
    model_delete(&f.m, web);
    list = get("/tasks");
    assert_int_equal(json_array_size(list), 1);
    assert_non_null(json_object_get(json_array_get(list, 0), "ServiceID"));
}

static void cached_specification_follows_an_update(void **state)
{
    uint64_t web = deploy("web", 1, "a");
    const char *image = NULL;
    json_auto_t *task = NULL;
    Swarm__V1__Service *s;
    char target[64];

    (void)state;
    (void)add_node("a");
    model_run(&f.m);
    (void)snprintf(target, sizeof(target), "/tasks/%s", id_of(model_in_slot(&f.m, web, 1)));
    json_decref(get(target));
    s = model_edit(&f.m, web);
    build_image(s, "web:\"2\"");
    model_update(&f.m, s);
    model_run(&f.m);
    (void)snprintf(target, sizeof(target), "/tasks/%s", id_of(model_in_slot(&f.m, web, 1)));
    task = get(target);
    assert_int_equal(json_unpack(task, "{s:{s:{s:s}}}", "Spec", "ContainerSpec", "Image", &image),
                     0);
    assert_string_equal(image, "web:\"2\"");
    assert_int_equal(count("/tasks?filters={\"_up-to-date\":[\"true\"]}"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)
        T(list_above_16_mib_passes_a_follower_in_bounded_memory),
        T(unchanged_tasks_are_listed_once_while_others_come_and_go),
        T(concurrent_lists_share_a_turn_and_do_not_delay_a_short_one),
        T(too_many_long_lists_are_refused),
        cmocka_unit_test_setup_teardown(client_that_stops_reading_is_cut_off, setup_short_stall,
                                        teardown),
        T(failure_in_the_middle_is_not_a_shorter_list),
        T(counts_and_endpoints_cover_a_large_service),
        T(filters_do_not_examine_other_tasks),
        T(desired_state_matches_exactly),
        T(task_of_a_down_node_is_shown_as_shut_down),
        T(removed_service_is_not_found_but_its_tasks_keep_their_labels),
        T(task_history_of_a_removed_service_is_not_listed),
        T(cached_specification_follows_an_update),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
