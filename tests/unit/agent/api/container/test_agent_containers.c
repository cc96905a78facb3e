/* SPDX-License-Identifier: Apache-2.0
 * The filters of GET /containers/json. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/api/container/inspect.h"
#include "agent/image/disk.h"
#include "common/base/macro.h"
#include "tests/unit/manager/api/answer.h"

static struct {
    uv_loop_t loop;
    char dir[64];
    struct image_store *images;
    struct agent_api api;
    struct container_view views[4];
    size_t n_views;
    unsigned summaries; /* how many were built */
} t;

static void add_container(const char *id, const char *name, int64_t created_ns, bool running)
{
    static Swarm__V1__ContainerSpec container;
    static const Swarm__V1__ContainerConfig spec = { .container = &container };

    assert_true(t.n_views < SW_ARRAY_LEN(t.views));
    t.views[t.n_views++] = (struct container_view){ .spec = &spec,
                                                    .container_id = id,
                                                    .name = name,
                                                    .bundle = "",
                                                    .created_ns = created_ns,
                                                    .running = running };
}

json_t *__wrap_inspect_summary(struct inspect_ctx *m, const struct container_view *c);
json_t *__wrap_inspect_summary(struct inspect_ctx *m, const struct container_view *c)
{
    (void)m;
    t.summaries++;
    if (!c->running)
        return json_pack("{s:s, s:[s+], s:s, s:s, s:{}, s:s}", "Id", c->container_id, "Names", "/",
                         c->name, "State", "exited", "Image", "db:1", "Labels", "Status",
                         "Exited (0) 2 minutes ago");
    return json_pack("{s:s, s:[s+], s:s, s:s, s:{s:s}, s:[{s:i, s:i, s:s}]}", "Id", c->container_id,
                     "Names", "/", c->name, "State", "running", "Image", "web:1@sha256:12",
                     "Labels", "com.docker.swarm.task.id", "t", "Ports", "PrivatePort", 80,
                     "PublicPort", 8080, "Type", "tcp");
}

void __wrap_container_view_each(const struct agent_api *a,
                                void (*visit)(void *arg, const struct container_view *c),
                                void *arg);
void __wrap_container_view_each(const struct agent_api *a,
                                void (*visit)(void *arg, const struct container_view *c), void *arg)
{
    (void)a;
    for (size_t i = 0; i < t.n_views; i++)
        visit(arg, &t.views[i]);
}

bool __wrap_container_view_standalone(const struct agent_api *a, const char *id,
                                      void (*visit)(void *arg, const struct container_view *c),
                                      void *arg);
bool __wrap_container_view_standalone(const struct agent_api *a, const char *id,
                                      void (*visit)(void *arg, const struct container_view *c),
                                      void *arg)
{
    (void)a, (void)id, (void)visit, (void)arg;
    return false;
}

static int setup(void **state)
{
    struct image_store_options images = { .dir = t.dir, .unpack_path = "/nosuch" };
    struct sw_err err;

    (void)state;
    memset(&t, 0, sizeof(t));
    strcpy(t.dir, "/tmp/swarm-test-ctr-XXXXXX");
    assert_non_null(mkdtemp(t.dir));
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(image_store_open(&t.images, &t.loop, &images, &err), 0);
    t.api =
        (struct agent_api){ .loop = &t.loop, .version = "1", .state_dir = "/", .images = t.images };
    return agent_api_init(&t.api, &err);
}

static int teardown(void **state)
{
    struct sw_err err;

    (void)state;
    image_store_close(t.images, NULL, NULL);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    agent_api_fini(&t.api);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    (void)disk_remove_tree(t.dir, &err);
    return 0;
}

static void containers_are_filtered(void **state)
{
    static const struct {
        const char *target;
        size_t n;
    } cases[] = {
        { "/containers/json", 1 },
        { "/containers/json?all=1", 2 },
        { "/containers/json?all=1&limit=1", 1 },
        { "/containers/json?limit=-1&all=1&size=0&trunc_cmd=0", 2 },
        { "/containers/json?all=1&filters=%7B%22name%22%3A%5B%22%5Eweb%22%5D%7D", 1 },
        /* "(web": as in Docker, a malformed expression matches nothing */
        { "/containers/json?all=1&filters=%7B%22name%22%3A%5B%22(web%22%5D%7D", 0 },
        { "/containers/json?filters=%7B%22status%22%3A%5B%22exited%22%5D%7D", 1 },
        { "/containers/json?all=1&filters=%7B%22id%22%3A%5B%22def%22%5D%7D", 1 },
        { "/containers/json?all=1&filters=%7B%22is-task%22%3A%5B%22true%22%5D%7D", 1 },
        { "/containers/json?all=1&filters=%7B%22ancestor%22%3A%5B%22db:1%22%5D%7D", 1 },
        { "/containers/json?all=1&filters=%7B%22ancestor%22%3A%5B%22db%22%5D%7D", 0 },
        { "/containers/json?all=1&filters=%7B%22ancestor%22%3A%5B%22web:1%22%5D%7D", 1 },
        { "/containers/json?all=1&filters=%7B%22label%22%3A%5B%22nope%22%5D%7D", 0 },
        { "/containers/json?filters=%7B%22exited%22%3A%5B%220%22%5D%7D", 1 },
        { "/containers/json?filters=%7B%22exited%22%3A%5B%221%22%5D%7D", 0 },
        { "/containers/json?all=1&filters=%7B%22before%22%3A%5B%22abc%22%5D%7D", 1 },
        { "/containers/json?all=1&filters=%7B%22since%22%3A%5B%22abc%22%5D%7D", 0 },
        { "/containers/json?all=1&filters=%7B%22expose%22%3A%5B%2280-90%22%5D%7D", 1 },
        { "/containers/json?all=1&filters=%7B%22expose%22%3A%5B%2280%2Fudp%22%5D%7D", 0 },
        { "/containers/json?all=1&filters=%7B%22publish%22%3A%5B%228080%2Ftcp%22%5D%7D", 1 },
    };
    struct answer a;

    (void)state;
    add_container("def456", "old", 1, false);
    add_container("abc123", "web.1.x", 2, true);
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        json_t *v;

        answer_ask(&a, t.api.router, "GET", cases[i].target, NULL);
        assert_int_equal(a.status, 200);
        v = json_loadb((const char *)a.body.data, a.body.len, 0, NULL);
        assert_int_equal(json_array_size(v), cases[i].n);
        json_decref(v);
        sw_buf_fini(&a.body);
    }
    answer_ask(&a, t.api.router, "GET", "/containers/json?filters=%7B%22foo%22%3A%5B%22x%22%5D%7D",
               NULL);
    answer_is(&a, 400, "Invalid filter 'foo'");
    answer_ask(&a, t.api.router, "GET", "/containers/nosuch/json", NULL);
    answer_is(&a, 404, "No such container: nosuch");
}

#define FILTER(key, value) "/containers/json?filters=%7B%22" key "%22%3A%5B%22" value "%22%5D%7D"

/* @names: concatenated, each with its leading slash. */
static void assert_listed(const char *target, const char *names)
{
    struct sw_buf listed = SW_BUF_INIT;
    struct answer a;
    json_t *list;

    answer_ask(&a, t.api.router, "GET", target, NULL);
    assert_int_equal(a.status, 200);
    list = json_loadb((const char *)a.body.data, a.body.len, 0, NULL);
    assert_true(json_is_array(list));
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *own = json_object_get(json_array_get(list, i), "Names");

        sw_buf_puts(&listed, json_string_value(json_array_get(own, 0)));
    }
    assert_string_equal(sw_buf_str(&listed), names);
    json_decref(list);
    sw_buf_fini(&listed);
    sw_buf_fini(&a.body);
}

static void containers_of_the_same_second_are_listed_newest_first(void **state)
{
    (void)state;
    assert_listed("/containers/json", "");
    add_container("01", "task", 300, true);
    add_container("02", "first", 100, true);
    add_container("03", "second", 200, true);
    add_container("04", "third", 200, true);
    assert_listed("/containers/json", "/task/third/second/first");
}

static void limit_builds_only_the_listed_containers(void **state)
{
    (void)state;
    add_container("01", "first", 1, true);
    add_container("02", "second", 2, true);
    add_container("03", "third", 3, false);
    assert_listed("/containers/json?limit=2", "/third/second");
    assert_int_equal(t.summaries, 2);
}

static void before_and_since_prefer_a_name_to_an_id_prefix(void **state)
{
    struct answer a;

    (void)state;
    add_container("01", "first", 1, true);
    add_container("02", "db", 2, false);
    add_container("03", "third", 3, true);
    add_container("db4", "fourth", 4, true);
    assert_listed(FILTER("before", "db"), "/first");
    assert_listed(FILTER("since", "db"), "/fourth/third");
    answer_ask(&a, t.api.router, "GET", FILTER("since", "0"), NULL);
    answer_is(&a, 400, "Multiple IDs found with provided prefix: 0");
    answer_ask(&a, t.api.router, "GET", FILTER("before", "nosuch"), NULL);
    answer_is(&a, 404, "No such container: nosuch");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(containers_are_filtered, setup, teardown),
        cmocka_unit_test_setup_teardown(containers_of_the_same_second_are_listed_newest_first,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(limit_builds_only_the_listed_containers, setup, teardown),
        cmocka_unit_test_setup_teardown(before_and_since_prefer_a_name_to_an_id_prefix, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
