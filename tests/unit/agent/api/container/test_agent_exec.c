/* SPDX-License-Identifier: Apache-2.0
 * Validation of exec, top and resize requests, with Docker's messages. No process is started. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/api/api_priv.h"
#include "common/base/macro.h"
#include "tests/unit/manager/api/answer.h"

/* ---- requests ---- */

int __wrap_api_container_find(const struct agent_api *a, const char *name,
                              struct container_ref *out, struct sw_err *err);
int __wrap_api_container_find(const struct agent_api *a, const char *name,
                              struct container_ref *out, struct sw_err *err)
{
    (void)a;
    if (strcmp(name, "dead") != 0 && strcmp(name, "standalone") != 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such container: %s", name);
    memset(out, 0, sizeof(*out));
    strcpy(out->id, "d1d1");
    out->standalone = strcmp(name, "standalone") == 0;
    return 0;
}

static void invalid_requests_get_dockers_errors(void **state)
{
    static const struct {
        const char *method, *target, *body;
        int status;
        const char *text;
    } cases[] = {
        { "POST", "/containers/dead/exec", "{\"Cmd\":[\"ls\"]}", 409,
          "Container d1d1 is not running" },
        { "POST", "/containers/x/exec", "{\"Cmd\":[\"ls\"]}", 404, "No such container: x" },
        { "POST", "/containers/dead/exec", "{\"Cmd\":[]}", 400, "No exec command specified" },
        { "POST", "/containers/dead/exec", "{\"Cmd\":\"ls\"}", 400, "ExecConfig.Cmd" },
        { "POST", "/containers/dead/exec", "{\"Cmd\":[1]}", 400, "ExecConfig.Cmd" },
        { "POST", "/containers/dead/exec", "{\"Cmd\":[\"a\"],\"Env\":[null]}", 400,
          "ExecConfig.Env" },
        { "POST", "/containers/dead/exec", "{\"Cmd\":[\"a\"],\"DetachKeys\":\"ctrl-1\"}", 400,
          "Invalid detach keys (ctrl-1) provided" },
        { "POST", "/exec/abc/start", "{}", 404, "No such exec instance: abc" },
        { "POST", "/exec/abc/resize?h=1&w=1", NULL, 404, "No such exec instance: abc" },
        { "POST", "/exec/abc/kill?signal=INT", NULL, 404, "No such exec instance: abc" },
        { "GET", "/exec/abc/json", NULL, 404, "No such exec instance: abc" },
        { "GET", "/containers/dead/top", NULL, 409, "Container d1d1 is not running" },
        { "GET", "/containers/dead/top?ps_args=-Z", NULL, 400, "option \\\"Z\\\"" },
        { "POST", "/containers/dead/resize?h=1&w=1", NULL, 409, "Container d1d1 is not running" },
        { "POST", "/containers/dead/resize?h=65536&w=1", NULL, 400, "between 0 and 65535" },
    };
    struct agent_api api = { .version = "1", .state_dir = "/" };
    struct sw_err err;

    (void)state;
    assert_int_equal(agent_api_init(&api, &err), 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct answer a;

        answer_ask(&a, api.router, cases[i].method, cases[i].target, cases[i].body);
        answer_is(&a, cases[i].status, cases[i].text);
    }
    agent_api_fini(&api);
}

static void managers_reach_only_some_routes_and_only_task_containers(void **state)
{
    static const struct {
        const char *method, *target;
        int status;
        const char *text;
    } cases[] = {
        { "GET", "/containers/dead/top", 409, "Container d1d1 is not running" },
        { "GET", "/containers/standalone/top", 404, "No such container: standalone" },
        { "GET", "/containers/standalone/json", 404, "No such container: standalone" },
        { "GET", "/containers/standalone/logs", 404, "No such container: standalone" },
        { "PUT", "/containers/standalone/archive?path=/", 404, "No such container: standalone" },
        { "POST", "/containers/standalone/exec", 404, "No such container: standalone" },
        { "POST", "/exec/abc/start", 404, "No such exec instance: abc" },
        { "POST", "/containers/dead/kill", 404, "No such container: dead" }, /* no one-off task */
        { "POST", "/containers/dead/stop", 404, "page not found" },
        { "POST", "/containers/create", 404, "page not found" },
        { "GET", "/containers/json", 404, "page not found" },
    };
    struct agent_api api = { .version = "1", .state_dir = "/" };
    struct sw_err err;

    (void)state;
    assert_int_equal(agent_api_init(&api, &err), 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct answer a;

        answer_ask(&a, api.task_router, cases[i].method, cases[i].target, NULL);
        answer_is(&a, cases[i].status, cases[i].text);
    }
    agent_api_fini(&api);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(invalid_requests_get_dockers_errors),
        cmocka_unit_test(managers_reach_only_some_routes_and_only_task_containers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
