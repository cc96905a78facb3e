/* SPDX-License-Identifier: Apache-2.0
 * Tests query strings as Docker 20.10.24 sends them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/build/buildkit/version2_query.h"
#include "common/base/alloc.h"
#include "common/http/exchange.h"
#include "proto/pb.h"

static struct sw_buf got; /* "name=value;", then the exporter */
static int result;
static struct sw_err err;

static void on_start(void *transport, const struct http_answer_head *head)
{
    (void)transport;
    sw_free(head->body);
}

static void on_end(void *transport, enum http_end how)
{
    (void)transport;
    (void)how;
}

static void on_build(struct http_request *req, void *arg)
{
    Buildkit__SolveRequest *m = pb_new(&buildkit__solve_request__descriptor);

    (void)arg;
    sw_buf_clear(&got);
    result = version2_query(m, req, &err);
    for (size_t i = 0; i < m->n_frontend_attrs; i++)
        sw_buf_printf(&got, "%s=%s;", m->frontend_attrs[i]->key, m->frontend_attrs[i]->value);
    sw_buf_printf(&got, "%s", m->exporter);
    for (size_t i = 0; i < m->n_exporter_attrs; i++)
        sw_buf_printf(&got, " %s=%s", m->exporter_attrs[i]->key, m->exporter_attrs[i]->value);
    if (result == 0)
        assert_string_equal(m->frontend, "dockerfile.v0");
    pb_free(m);
    http_reply_empty(req, 200);
}

static int ask(const char *query)
{
    static const struct http_route routes[] = { { "POST", "/build", on_build, HTTP_BODY_STREAM,
                                                  0 } };
    static const struct http_exchange_ops ops = { .start = on_start, .end = on_end };
    const struct http_router_options o = { .engine = true };
    char target[1024];
    const struct http_exchange_head head = { .method = "POST", .target = target };
    struct http_router *router = NULL;
    struct http_request *req = NULL;

    (void)snprintf(target, sizeof(target), "/v1.41/build?%s", query);
    assert_int_equal(http_router_new(&router, &o, &err), 0);
    assert_int_equal(http_router_add(router, routes, 1, NULL, &err), 0);
    assert_int_equal(http_exchange_new(&req, router, &head, &ops, NULL, &err), 0);
    http_router_free(router);
    return result;
}

#define IDLE                                                                                       \
    "cachefrom=%5B%5D&cgroupparent=&cpuperiod=0&cpuquota=0&cpusetcpus=&cpusetmems=&cpushares=0&"   \
    "memory=0&memswap=0&networkmode=default&remote=client-session&rm=1&shmsize=0&target=&"         \
    "ulimits=null&version=2&"

static void default_parameters_produce_no_attributes(void **state)
{
    (void)state;
    assert_int_equal(ask(IDLE "buildargs=%7B%7D&labels=%7B%7D&dockerfile=&session=abc"), 0);
    assert_string_equal(sw_buf_str(&got), "moby");
}

static void options_become_attributes(void **state)
{
    (void)state;
    assert_int_equal(ask(IDLE "buildargs=%7B%22who%22%3A%22you%22%2C%22none%22%3Anull%7D&"
                              "labels=%7B%22a%22%3A%22b%22%7D&dockerfile=D9&nocache=1&pull=1&"
                              "extrahosts=h%3A10.0.0.1&extrahosts=g%3A%3A%3A1&t=x%3A5&t=y"),
                     0);
    assert_string_equal(sw_buf_str(&got),
                        "build-arg:who=you;label:a=b;filename=D9;no-cache=;image-resolve-mode=pull;"
                        "add-hosts=h=10.0.0.1,g=::1;moby name=x:5,y");
}

static void limits_and_cache_sources_become_attributes(void **state)
{
    (void)state;
    assert_int_equal(
        ask("ulimits=%5B%7B%22Name%22:%22core%22,%22Hard%22:2%7D%5D&cachefrom=%5B%22a%22%5D&"
            "memswap=9&networkmode=none&remote=upload-request"),
        0);
    assert_string_equal(sw_buf_str(&got), "ulimit=core=0:2;cache-from=a;force-network-mode=none;"
                                          "memswap=9;context=upload-request;moby");
}

static void outputs_select_the_exporter_and_bad_json_is_rejected(void **state)
{
    (void)state;
    assert_int_equal(ask("outputs=%5B%7B%22Type%22%3A%22local%22%2C%22Attrs%22%3A%7B%7D%7D%5D"), 0);
    assert_string_equal(sw_buf_str(&got), "local");
    assert_int_equal(ask("outputs=%5B%7B%7D%2C%7B%7D%5D"), SW_E_UNSUPPORTED);
    assert_int_equal(ask("buildargs=nonsense"), SW_E_INVALID);
    assert_int_equal(ask("labels=%5B1%5D"), SW_E_INVALID);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(default_parameters_produce_no_attributes),
        cmocka_unit_test(options_become_attributes),
        cmocka_unit_test(limits_and_cache_sources_become_attributes),
        cmocka_unit_test(outputs_select_the_exporter_and_bad_json_is_rejected),
    };
    int r = cmocka_run_group_tests(tests, NULL, NULL);

    sw_buf_fini(&got);
    return r;
}
