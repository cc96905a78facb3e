/* SPDX-License-Identifier: Apache-2.0
 * Unix sockets: credentials, and who may call. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/common/rpc/world.h"

struct unix_fixture {
    struct world w;
    struct sw_rpc_server *server;
    struct seen at_server;
    struct seen at_dialer;
    char dir[32];
    char path[64];
    char address[80];
};

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    (void)s;
    (void)arg;
    fail_msg("a local process called a method for managers");
}

static struct sw_rpc_method methods[] = {
    { .method = METHOD_MANAGERS, .name = "managers", .allow = SW_RPC_MANAGER, .on_open = on_open },
};

static int unix_setup(void **state)
{
    struct unix_fixture *f = calloc(1, sizeof(*f));
    struct sw_rpc_listen o = { .methods = methods,
                               .n_methods = SW_ARRAY_LEN(methods),
                               .on_up = seen_up,
                               .on_down = seen_down,
                               .arg = &f->at_server };

    world_init(&f->w);
    (void)snprintf(f->dir, sizeof(f->dir), "/tmp/rpc-test-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    (void)snprintf(f->path, sizeof(f->path), "%s/s.sock", f->dir);
    (void)snprintf(f->address, sizeof(f->address), "unix:%s", f->path);
    o.loop = &f->w.loop;
    o.address = f->address;
    if (sw_rpc_server_new(&f->server, &o, &f->w.err) < 0)
        fail_msg("%s", f->w.err.msg);
    *state = f;
    return 0;
}

static int unix_teardown(void **state)
{
    struct unix_fixture *f = *state;

    sw_rpc_server_free(f->server);
    world_fini(&f->w);
    assert_int_equal(rmdir(f->dir), 0); /* the socket file went with the server */
    free(f);
    return 0;
}

static struct sw_rpc_conn *dial_unix(struct unix_fixture *f)
{
    struct sw_rpc_conn *c;

    c = world_dial(&f->w, &(struct sw_rpc_dial){ .purpose = SW_RPC_UNIX }, &f->at_dialer,
                   f->address);
    run_until(&f->w, &f->at_dialer.ups, f->at_dialer.ups + 1);
    return c;
}

static void both_ends_know_the_kernels_word(void **state)
{
    struct unix_fixture *f = *state;
    struct sw_rpc_conn *c = dial_unix(f);
    struct stat st;

    run_until(&f->w, &f->at_server.ups, 1);
    assert_int_equal(f->at_server.peer.kind, SW_RPC_LOCAL);
    assert_int_equal(f->at_server.peer.uid, getuid());
    assert_int_equal(f->at_server.peer.pid, getpid());
    assert_int_equal(f->at_dialer.peer.kind, SW_RPC_LOCAL);
    assert_int_equal(f->at_dialer.peer.pid, getpid());
    assert_int_equal(stat(f->path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    sw_rpc_conn_close(c);
}

static void a_local_process_is_no_manager(void **state)
{
    struct unix_fixture *f = *state;
    struct sw_rpc_conn *c = dial_unix(f);
    struct answer a;

    ask(&f->w, c, METHOD_MANAGERS, "x", &a);
    assert_int_equal(a.err.code, SW_E_PERMISSION);
    assert_string_equal(a.err.msg, "a local process may not call managers");
    sw_rpc_conn_close(c);
}

static void a_live_socket_is_not_taken_over_a_dead_one_is(void **state)
{
    struct unix_fixture *f = *state;
    struct sw_rpc_listen o = { .loop = &f->w.loop, .address = f->address };
    struct sw_rpc_server *second;
    char kept[80];

    assert_int_equal(sw_rpc_server_new(&second, &o, &f->w.err), -EADDRINUSE);
    (void)snprintf(kept, sizeof(kept), "%s.kept", f->path);
    assert_int_equal(rename(f->path, kept), 0); /* as after a crash: a file without a listener */
    sw_rpc_server_free(f->server);
    run_for(&f->w, 5);
    assert_int_equal(rename(kept, f->path), 0);
    assert_int_equal(sw_rpc_server_new(&f->server, &o, &f->w.err), 0);
}

static void nobody_there_is_said_with_the_path(void **state)
{
    struct unix_fixture *f = *state;
    char expected[128];

    sw_rpc_server_free(f->server);
    f->server = NULL;
    (void)world_dial(&f->w, &(struct sw_rpc_dial){ .purpose = SW_RPC_UNIX }, &f->at_dialer,
                     f->address);
    run_until(&f->w, &f->at_dialer.downs, 1);
    (void)snprintf(expected, sizeof(expected), "connect to '%s': No such file or directory",
                   f->path);
    assert_string_equal(f->at_dialer.down.msg, expected);
    assert_int_equal(f->at_dialer.down.code, -ENOENT);
}

#define U(name) cmocka_unit_test_setup_teardown(name, unix_setup, unix_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        U(both_ends_know_the_kernels_word),
        U(a_local_process_is_no_manager),
        U(a_live_socket_is_not_taken_over_a_dead_one_is),
        U(nobody_there_is_said_with_the_path),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
