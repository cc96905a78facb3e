/* SPDX-License-Identifier: Apache-2.0
 * The file servers of volumes are looked up in DNS before the sandbox is created. */
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "agent/container/volume_servers.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "tests/unit/agent/cluster/worker/world.h"

/* ---- a fake resolver ------------------------------------------------------------------------- */

static struct {
    uv_getaddrinfo_t *req;
    uv_getaddrinfo_cb cb;
    char name[64];
} asked;

int uv_getaddrinfo(uv_loop_t *loop, uv_getaddrinfo_t *req, uv_getaddrinfo_cb cb, const char *node,
                   const char *service, const struct addrinfo *hints)
{
    (void)loop;
    (void)service;
    (void)hints;
    assert_null(asked.req);
    asked.req = req;
    asked.cb = cb;
    (void)snprintf(asked.name, sizeof(asked.name), "%s", node);
    return 0;
}

int uv_cancel(uv_req_t *req)
{
    assert_ptr_equal(req, asked.req);
    return UV_EBUSY; /* the lookup is running, so its callback still comes */
}

void uv_freeaddrinfo(struct addrinfo *ai)
{
    (void)ai;
}

/* Answers the pending lookup, which must be for @name. @v4: NULL for only an IPv6 address, or for
 * the error @status. */
static void resolver_says(const char *name, int status, const char *v4)
{
    struct sockaddr_in in = { .sin_family = AF_INET };
    struct sockaddr_in6 in6 = { .sin6_family = AF_INET6 };
    struct addrinfo second = { .ai_family = AF_INET, .ai_addr = (struct sockaddr *)&in };
    struct addrinfo first = { .ai_family = AF_INET6, .ai_addr = (struct sockaddr *)&in6 };
    uv_getaddrinfo_t *req = asked.req;

    assert_non_null(req);
    assert_string_equal(asked.name, name);
    asked.req = NULL;
    assert_int_equal(inet_pton(AF_INET6, "fd00::9", &in6.sin6_addr), 1);
    if (v4 != NULL) {
        assert_int_equal(inet_pton(AF_INET, v4, &in.sin_addr), 1);
        first.ai_next = &second;
    }
    asked.cb(req, status, status == 0 ? &first : NULL);
    test_clock_pass(0);
}

/* ---- volumes --------------------------------------------------------------------------------- */

struct volume {
    Swarm__V1__Mount m;
    Swarm__V1__Label l[3];
    Swarm__V1__Label *opts[3];
};

static Swarm__V1__Mount *volume(struct volume *v, const char *type, const char *o,
                                const char *device)
{
    static char source[] = "shared";
    static char target[] = "/data";
    const char *const text[][2] = { { "type", type }, { "o", o }, { "device", device } };

    v->m = (Swarm__V1__Mount)SWARM__V1__MOUNT__INIT;
    for (size_t i = 0; i < 3; i++) {
        v->l[i] = (Swarm__V1__Label)SWARM__V1__LABEL__INIT;
        v->l[i].key = (char *)(uintptr_t)text[i][0];
        v->l[i].value = (char *)(uintptr_t)text[i][1];
        v->opts[i] = &v->l[i];
    }
    v->m.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    v->m.source = source;
    v->m.target = target;
    v->m.volume_driver_opts = v->opts;
    v->m.n_volume_driver_opts = 3;
    return &v->m;
}

static void server_name_is_found_in_the_volume_options(void **state)
{
    static const struct {
        const char *type, *o, *device;
        const char *name; /* NULL: none */
        const char *with; /* the options with 10.0.0.9 as its address */
    } cases[] = {
        { "nfs", "addr=nas.example.com,rw", ":/a", "nas.example.com", "addr=10.0.0.9,rw" },
        { "nfs", "nfsvers=4,addr=nas", ":/a", "nas", "nfsvers=4,addr=10.0.0.9" },
        { "nfs4", "clientaddr=x,addr=nas", ":/a", "nas", "clientaddr=x,addr=10.0.0.9" },
        { "nfs", "addr=10.0.0.7", ":/a", NULL, NULL },
        { "nfs", "addr=fd00::7", ":/a", NULL, NULL },
        { "nfs", "addr=", ":/a", NULL, NULL },
        { "cifs", "username=u,ip=nas", "//other/a", "nas", "username=u,ip=10.0.0.9" },
        { "cifs", "username=u", "//nas/a", "nas", "username=u,addr=10.0.0.9" },
        { "cifs", "", "//nas/a", "nas", "addr=10.0.0.9" },
        { "cifs", "", "//10.0.0.7/a", NULL, NULL },
        { "tmpfs", "addr=nas", "//nas/a", NULL, NULL },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        char name[VOLUME_SERVERS_NAME_MAX];
        struct volume v;
        const Swarm__V1__Mount *m = volume(&v, cases[i].type, cases[i].o, cases[i].device);

        assert_int_equal(volume_servers_name(m, name), cases[i].name != NULL);
        if (cases[i].name != NULL) {
            SW_CLEANUP(sw_free_ptr) char *o = volume_servers_options(m, "10.0.0.9");

            assert_string_equal(name, cases[i].name);
            assert_string_equal(o, cases[i].with);
        }
    }
}

static void run(struct world *w, struct volume *v, size_t n)
{
    static Swarm__V1__Mount *mounts[3];

    for (size_t i = 0; i < n; i++)
        mounts[i] = &v[i].m;
    w->container.mounts = mounts;
    w->container.n_mounts = n;
    world_assign(w, STATE(RUNNING));
}

static void each_server_is_looked_up_once_before_creation(void **state)
{
    struct world *w = *state;
    struct volume v[3];

    (void)volume(&v[0], "nfs", "addr=nas,ro", ":/a");
    (void)volume(&v[1], "nfs", "addr=nas", ":/b");
    (void)volume(&v[2], "nfs", "addr=old", ":/c");
    run(w, v, 3);
    world_expect_calls(w, "");
    resolver_says("nas", 0, "10.0.0.9"); /* Docker prefers IPv4 too */
    world_expect_calls(w, "");
    resolver_says("old", 0, NULL);
    world_expect_calls(w, "create, ");
    assert_string_equal(w->mounted, "addr=10.0.0.9,ro");
}

static void error_names_the_server_that_was_not_found(void **state)
{
    struct world *w = *state;
    struct volume v;

    (void)volume(&v, "nfs", "addr=nas", ":/a");
    run(w, &v, 1);
    resolver_says("nas", UV_EAI_NONAME, NULL);
    world_settle(w);
    world_expect_calls(w, "");
    world_expect_states(w, "PREPARING, REJECTED, ");
    assert_string_equal(w->why, "the server \"nas\" of a volume can't be looked up on this node: "
                                "unknown node or service");
}

static void lookup_times_out_if_the_resolver_is_silent(void **state)
{
    struct world *w = *state;
    struct volume v;

    (void)volume(&v, "nfs", "addr=nas", ":/a");
    run(w, &v, 1);
    test_clock_pass(29999);
    world_expect_states(w, "PREPARING, ");
    test_clock_pass(1);
    world_expect_states(w, "REJECTED, ");
    assert_non_null(strstr(w->why, "\"nas\""));
    resolver_says("nas", 0, "10.0.0.9");
    world_settle(w);
    world_expect_calls(w, "");
}

/* After a power failure, the node may be up before its name server. */
static void lookup_is_retried_after_a_temporary_failure(void **state)
{
    struct world *w = *state;
    struct volume v;

    (void)volume(&v, "nfs", "addr=nas", ":/a");
    run(w, &v, 1);
    resolver_says("nas", UV_EAI_AGAIN, NULL);
    world_expect_states(w, "PREPARING, ");
    test_clock_pass(500);
    resolver_says("nas", 0, "10.0.0.9");
    world_expect_calls(w, "create, ");
    assert_string_equal(w->mounted, "addr=10.0.0.9");
}

static void task_stopped_during_the_lookup_gets_no_sandbox(void **state)
{
    struct world *w = *state;
    struct volume v;

    (void)volume(&v, "nfs", "addr=nas", ":/a");
    run(w, &v, 1);
    world_assign(w, STATE(SHUTDOWN));
    world_settle(w);
    world_expect_states(w, "PREPARING, SHUTDOWN, ");
    world_end(w); /* before the answer */
    resolver_says("nas", 0, "10.0.0.9");
    world_expect_calls(w, "");
    world_begin(w);
    world_settle(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(server_name_is_found_in_the_volume_options),
        WORLD_CASE(each_server_is_looked_up_once_before_creation),
        WORLD_CASE(error_names_the_server_that_was_not_found),
        WORLD_CASE(lookup_times_out_if_the_resolver_is_silent),
        WORLD_CASE(lookup_is_retried_after_a_temporary_failure),
        WORLD_CASE(task_stopped_during_the_lookup_gets_no_sandbox),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
