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

#include "agent/api/api_priv.h"
#include "agent/image/disk.h"
#include "common/base/macro.h"
#include "tests/unit/manager/api/answer.h"

static struct {
    uv_loop_t loop;
    char dir[64];
    struct image_store *images;
    struct agent_api api;
} t;

json_t *__wrap_api_container_list(const struct agent_api *a, bool all);
json_t *__wrap_api_container_list(const struct agent_api *a, bool all)
{
    json_t *list = json_pack("[{s:s, s:[s], s:s, s:s, s:{s:s}, s:[{s:i, s:i, s:s}]}]", "Id",
                             "abc123", "Names", "/web.1.x", "State", "running", "Image",
                             "web:1@sha256:12", "Labels", "com.docker.swarm.task.id", "t", "Ports",
                             "PrivatePort", 80, "PublicPort", 8080, "Type", "tcp");

    (void)a;
    if (all)
        json_array_append_new(list, json_pack("{s:s, s:[s], s:s, s:s, s:{}, s:s}", "Id", "def456",
                                              "Names", "/old", "State", "exited", "Image", "db:1",
                                              "Labels", "Status", "Exited (0) 2 minutes ago"));
    return list;
}

/* Inspect finds no container. */
void __wrap_container_view_each(const struct agent_api *a,
                                void (*visit)(void *arg, const struct container_view *c),
                                void *arg);
void __wrap_container_view_each(const struct agent_api *a,
                                void (*visit)(void *arg, const struct container_view *c), void *arg)
{
    (void)a, (void)visit, (void)arg;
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
    disk_remove_tree(t.dir, &err);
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
        /* "(.*)\\1" and "^w{1}eb": back-references and bounds are too costly to evaluate for any
         * client */
        { "/containers/json?all=1&filters=%7B%22name%22%3A%5B%22(.*)%5C%5C1%22%5D%7D", 0 },
        { "/containers/json?all=1&filters=%7B%22name%22%3A%5B%22%5Ew%7B1%7Deb%22%5D%7D", 0 },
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(containers_are_filtered, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
