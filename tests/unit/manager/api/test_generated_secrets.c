/* SPDX-License-Identifier: Apache-2.0
 * The secret driver "generate", with the requests that Docker's client and ours send. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "manager/api/api.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

#define IN_STACK "\"Name\":\"key\",\"Labels\":{\"a\":\"b\",\"com.docker.stack.namespace\":\"s\"}"
#define DRIVER(options)                                                                            \
    "{" IN_STACK ",\"Driver\":{\"Name\":\"generate\",\"Options\":{" options "}}}"
#define WITH_DATA "{" IN_STACK ",\"Data\":\"bWluZQ==\"}" /* "mine" */

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
} t;

static bool yes(void *arg)
{
    (void)arg;
    return true;
}

static int setup(void **state)
{
    struct http_router_options ro = { .engine = true };
    struct api_options o = {
        .loop = &t.loop, .control = &f.c, .is_leader = yes, .has_leader = yes
    };
    struct sw_err err;

    (void)fake_setup(state);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    return 0;
}

static int teardown(void **state)
{
    api_free(t.api);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    return fake_teardown(state);
}

static void ask(const char *method, const char *target, const char *body, int status,
                const char *text)
{
    struct answer a;

    answer_ask(&a, t.router, method, target, body);
    if (a.req != NULL)
        decide();
    answer_is(&a, status, text);
}

static const struct view_object *stored(void)
{
    return view_by_name(f.m.view, VIEW_SECRET, "key");
}

static const Swarm__V1__SecretSpec *spec(void)
{
    return ((const Swarm__V1__Secret *)stored()->msg)->spec;
}

static const char *content(void)
{
    static char text[1025];

    (void)snprintf(text, sizeof(text), "%.*s", (int)spec()->data.len,
                   (const char *)spec()->data.data);
    return text;
}

static void update(const char *query, const char *body, int status, const char *text)
{
    char target[160];

    (void)snprintf(target, sizeof(target), "/secrets/key/update?version=%llu%s",
                   (unsigned long long)version_of(stored()->key), query);
    ask("POST", target, body, status, text);
}

static void content_follows_the_options_and_differs_each_time(void **state)
{
    char first[1025];

    (void)state;
    ask("POST", "/secrets/create", DRIVER(""), 201, "ID");
    (void)snprintf(first, sizeof(first), "%s", content());
    assert_int_equal(strlen(first), 32);
    assert_int_equal(
        strspn(first, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"), 32);
    ask("GET", "/secrets/key", NULL, 200,
        "\"Labels\":{\"a\":\"b\"},\"Driver\":{\"Name\":\"generate\",\"Options\":{\"charset\":"
        "\"alphanumeric\",\"length\":\"32\"}}}");
    ask("DELETE", "/secrets/key", NULL, 204, "");
    ask("POST", "/secrets/create", DRIVER(""), 201, "ID");
    assert_string_not_equal(content(), first);
    ask("DELETE", "/secrets/key", NULL, 204, "");
    ask("POST", "/secrets/create", DRIVER("\"length\":\"1024\",\"charset\":\"hex\""), 201, "ID");
    assert_int_equal(strspn(content(), "0123456789abcdef"), 1024);
}

static void invalid_requests_are_refused_by_name(void **state)
{
    (void)state;
    ask("POST", "/secrets/create", DRIVER("\"length\":\"7\""), 400, "from 8 to 1024");
    ask("POST", "/secrets/create", DRIVER("\"length\":\"1025\""), 400, "from 8 to 1024");
    ask("POST", "/secrets/create", DRIVER("\"length\":16"), 400, "Options");
    ask("POST", "/secrets/create", DRIVER("\"charset\":\"emoji\""), 400, "alphanumeric or hex");
    ask("POST", "/secrets/create", DRIVER("\"size\":\"16\""), 400, "size");
    ask("POST", "/secrets/create",
        "{\"Name\":\"key\",\"Data\":\"eA==\",\"Driver\":{\"Name\":\"generate\"}}", 400,
        "cannot have data");
    ask("POST", "/secrets/create", "{\"Name\":\"key\",\"Driver\":{\"Name\":\"vault\"}}", 501,
        "a secret driver is not supported by swarmd: Driver");
    assert_null(stored());
    ask("POST", "/secrets/create",
        "{\"Name\":\"key\",\"Data\":\"eA==\",\"Driver\":{\"Name\":\"\"}}", 201, "ID");
    assert_null(spec()->generator);
}

static void of_two_concurrent_creations_one_wins(void **state)
{
    struct answer first, second;

    (void)state;
    answer_ask(&first, t.router, "POST", "/secrets/create", DRIVER("\"length\":\"10\""));
    answer_ask(&second, t.router, "POST", "/secrets/create", DRIVER("\"length\":\"20\""));
    while (f.n > 0)
        decide();
    answer_is(&first, 201, "ID");
    answer_is(&second, 409, "");
    assert_int_equal(strlen(content()), 10);
}

static void no_deploy_replaces_the_content(void **state)
{
    char first[1025];

    (void)state;
    ask("POST", "/secrets/create", DRIVER(""), 201, "ID");
    (void)snprintf(first, sizeof(first), "%s", content());
    update("", DRIVER("\"length\":\"64\""), 200, "");
    update("", "{" IN_STACK "}", 200, "");
    update("", WITH_DATA, 400, "a deploy does not replace it");
    update("&users=others", WITH_DATA, 400, "a deploy does not replace it");
    assert_string_equal(content(), first);
    assert_int_equal(spec()->generator->length, 32);
    assert_int_equal(spec()->annotations->n_labels, 1);
}

static void secret_update_replaces_it_and_lets_a_file_take_over(void **state)
{
    (void)state;
    ask("POST", "/secrets/create", DRIVER(""), 201, "ID");
    update("&users=all", WITH_DATA, 200, "");
    assert_string_equal(content(), "mine");
    assert_non_null(spec()->generator);
    update("", WITH_DATA, 200, "");
    assert_null(spec()->generator);
    assert_int_equal(spec()->annotations->n_labels, 2);
}

static void existing_secret_keeps_its_content_and_leaves_the_stack(void **state)
{
    (void)state;
    ask("POST", "/secrets/create", WITH_DATA, 201, "ID");
    update("", DRIVER(""), 200, "");
    assert_string_equal(content(), "mine");
    ask("GET", "/secrets/key", NULL, 200,
        "\"Labels\":{\"a\":\"b\"},\"Driver\":{\"Name\":\"generate\"}}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(content_follows_the_options_and_differs_each_time, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(invalid_requests_are_refused_by_name, setup, teardown),
        cmocka_unit_test_setup_teardown(of_two_concurrent_creations_one_wins, setup, teardown),
        cmocka_unit_test_setup_teardown(no_deploy_replaces_the_content, setup, teardown),
        cmocka_unit_test_setup_teardown(secret_update_replaces_it_and_lets_a_file_take_over, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(existing_secret_keeps_its_content_and_leaves_the_stack,
                                        setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
