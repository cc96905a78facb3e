/* SPDX-License-Identifier: Apache-2.0
 * Finding the task of a container, the errors of a leader that cannot use the task's node, and other
 * reads from a manager's own view. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/api/api_priv.h"
#include "manager/view/names.h"
#include "proto/pb.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
    struct sw_rpc_conn *conn[2]; /* the leader's end, and that of a node without any method */
    struct view_task *task[2];
    struct sw_id self;
    bool leaderless;
    bool loading;
} t;

static bool leads(void *arg)
{
    (void)arg;
    return !t.leaderless;
}

static bool is_loaded(void *arg)
{
    (void)arg;
    return !t.loading;
}

static struct sw_id self(void *arg)
{
    (void)arg;
    return t.self;
}

static struct sw_rpc_conn *of_session(void *arg, uint64_t node)
{
    (void)arg;
    (void)node;
    return t.conn[0];
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    (void)err;
    (void)arg;
    t.conn[conn == t.conn[1]] = NULL;
}

static void turns(void)
{
    for (int i = 0; i < 20; i++)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
}

static void set_container_id(struct view_task *task, const char *id)
{
    assert_int_equal(pb_set_string(&((Swarm__V1__Task *)task->o->msg)->status->container_id, id),
                     0);
}

static int setup(void **state)
{
    static const struct node_conns conns = { .of_session = of_session };
    const struct http_router_options ro = { .engine = true };
    const struct api_options o = { .loop = &t.loop,
                                   .control = &f.c,
                                   .is_leader = leads,
                                   .has_leader = leads,
                                   .is_loaded = is_loaded,
                                   .self = self,
                                   .conns = &conns };
    const struct test_rpc_end end = { .sees = { .purpose = SW_RPC_NODE, .kind = SW_RPC_MANAGER },
                                      .on_down = on_down };
    struct sw_err err;

    memset(&t, 0, sizeof(t));
    (void)fake_setup(state);
    (void)model_node(&f.m, "a", 4000000000, 1 << 30);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 2));
    model_run(&f.m);
    t.task[0] = view_as_task(view_after(f.c.view, VIEW_TASK, 0));
    t.task[1] = view_as_task(view_after(f.c.view, VIEW_TASK, t.task[0]->o->key));
    set_container_id(t.task[0], "0123456789ab0000");
    set_container_id(t.task[1], "0123456789ab1111");
    assert_int_equal(uv_loop_init(&t.loop), 0);
    test_rpc_pair(&t.loop, &end, &end, t.conn);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    turns();
    return 0;
}

static int teardown(void **state)
{
    api_free(t.api);
    for (int i = 0; i < 2; i++)
        sw_rpc_conn_close(t.conn[i]);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    return fake_teardown(state);
}

static void expect_lookup(const char *container, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("/containers/%s/tasks", container);
    struct answer a;

    answer_ask(&a, t.router, "GET", target, NULL);
    turns();
    answer_is(&a, 200, text);
}

static void container_is_found_by_name_and_by_id(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *second = sw_asprintf("[\"%s\"]", t.task[1]->o->id);
    char name[API_TASK_NAME_MAX];

    (void)state;
    task_name(t.task[1], name, sizeof(name));
    expect_lookup(name, second);
    expect_lookup("0123456789ab1", second);
    expect_lookup("0123456789ab2", "[]");
    name[0] = 'x';
    expect_lookup(name, "[]");
}

static void container_id_that_two_tasks_report_is_ambiguous(void **state)
{
    SW_CLEANUP(sw_free_ptr)
    char *both = sw_asprintf("[\"%s\",\"%s\"]", t.task[0]->o->id, t.task[1]->o->id);

    (void)state;
    set_container_id(t.task[1], "0123456789ab0000");
    expect_lookup("0123456789ab0000", both);
}

static void tasks_of_the_managers_own_node_are_not_found(void **state)
{
    (void)state;
    assert_true(sw_id_parse(t.task[0]->node->o->id, &t.self));
    expect_lookup("0123456789ab0000", "[]");
}

static void ask_for_task(struct answer *a, const char *task_id)
{
    const struct http_header header = { DOCKER_TASK_HEADER, task_id };

    answer_ask_with(a, t.router, "/containers/c/json", &header);
    turns();
}

static void node_that_is_down_is_named(void **state)
{
    struct answer a;

    (void)state;
    sw_rpc_conn_close(sw_steal(t.conn[0]));
    ((Swarm__V1__Node *)t.task[0]->node->o->msg)->status->state = SWARM__V1__NODE_STATE__NODE_DOWN;
    ask_for_task(&a, t.task[0]->o->id);
    answer_is(&a, 503, "cannot reach node a: it is down");
}

static void disconnected_node_is_not_waited_for(void **state)
{
    struct answer a;

    (void)state;
    sw_rpc_conn_close(sw_steal(t.conn[0]));
    ((Swarm__V1__Node *)t.task[0]->node->o->msg)->status->state =
        SWARM__V1__NODE_STATE__NODE_DISCONNECTED;
    ask_for_task(&a, t.task[0]->o->id);
    answer_is(&a, 503, "cannot reach node a: it is disconnected");
}

static void unknown_task_has_no_container(void **state)
{
    struct answer a;

    (void)state;
    ask_for_task(&a, "nonsense");
    answer_is(&a, 404, "No such container: c");
}

static void reads_wait_until_the_view_is_loaded(void **state)
{
    static const struct {
        const char *target;
        int status;
    } reads[] = {
        { "/addresses/192.0.2.1", 404 },
        { "/addresses", 200 },
        { "/alerts", 200 },
        { "/certificates", 200 },
        { "/networks", 200 },
        { "/volumes", 200 },
        { "/services/web/why", 200 },
        { "/containers/0123456789ab0000/tasks", 200 },
        { "/containers/c/json", 404 },
        { "/nodes/other/volumes/data", 404 },
    };
    struct answer a;

    (void)state;
    t.leaderless = true;
    for (size_t i = 0; i < SW_ARRAY_LEN(reads); i++) {
        t.loading = true;
        answer_ask(&a, t.router, "GET", reads[i].target, NULL);
        turns();
        assert_non_null(a.req);
        t.loading = false;
        for (int n = 0; n < 100 && a.req != NULL; n++)
            (void)uv_run(&t.loop, UV_RUN_ONCE);
        answer_is(&a, reads[i].status, "");
    }
}

static void read_fails_if_the_view_is_not_loaded_in_time(void **state)
{
    struct answer a;

    (void)state;
    api_waiting_free(t.api->waiting);
    t.api->waiting = api_waiting_new(&t.loop, 20);
    t.leaderless = t.loading = true;
    answer_ask(&a, t.router, "GET", "/addresses", NULL);
    for (int n = 0; n < 100 && a.req != NULL; n++)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    answer_is(&a, 503, "has not loaded the cluster's state");
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(reads_wait_until_the_view_is_loaded),
        T(read_fails_if_the_view_is_not_loaded_in_time),
        T(container_is_found_by_name_and_by_id),
        T(container_id_that_two_tasks_report_is_ambiguous),
        T(tasks_of_the_managers_own_node_are_not_found),
        T(node_that_is_down_is_named),
        T(disconnected_node_is_not_waited_for),
        T(unknown_task_has_no_container),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
