/* SPDX-License-Identifier: Apache-2.0
 * When a running proxy is reported as outdated. A temporary directory is used in place of /proc/PID. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/base/problem/problem.h"
#include "agent/https/proxy/priv.h"
#include "common/base/time.h"
#include "proto/pb.h"

#define VERIFIER "root/swarm-htpasswd"

struct fixture {
    struct proxy proxy;
    struct proxy_instance instance;
    char dir[32];
    int haproxy_fd;
    int verifier_fd;
};

/* Makes @path refer to a new file @name, also after that has been deleted. Return: its descriptor. */
static int add_program(int dir_fd, const char *name, const char *path)
{
    int fd = openat(dir_fd, name, O_CREAT | O_RDONLY | O_CLOEXEC, 0600);
    char target[32];

    assert_true(fd >= 0);
    (void)snprintf(target, sizeof(target), "/proc/self/fd/%d", fd);
    assert_int_equal(symlinkat(target, dir_fd, path), 0);
    return fd;
}

static void ignore_change(void *arg, enum proxy_kind kind, const char *key)
{
    (void)arg;
    (void)kind;
    (void)key;
}

static int setup(void **state)
{
    static struct fixture f;

    f = (struct fixture){ .dir = "/tmp/test_proxy.XXXXXX", .instance = { .ready = true } };
    assert_non_null(mkdtemp(f.dir));
    f.instance.proc_fd = open(f.dir, O_PATH | O_CLOEXEC);
    assert_int_equal(mkdirat(f.instance.proc_fd, "root", 0700), 0);
    f.haproxy_fd = add_program(f.instance.proc_fd, "haproxy", "exe");
    f.verifier_fd = add_program(f.instance.proc_fd, "verifier", VERIFIER);
    proxy_desired_init(&f.proxy.desired, ignore_change, NULL);
    sw_list_init(&f.proxy.instances);
    sw_list_push_front(&f.proxy.instances, &f.instance.link);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    static const char *const files[] = { "haproxy", "exe", "verifier", VERIFIER, NULL };
    struct fixture *f = *state;

    for (const char *const *file = files; *file != NULL; file++)
        (void)unlinkat(f->instance.proc_fd, *file, 0);
    (void)unlinkat(f->instance.proc_fd, "root", AT_REMOVEDIR);
    close(f->haproxy_fd);
    close(f->verifier_fd);
    close(f->instance.proc_fd);
    proxy_desired_fini(&f->proxy.desired);
    problem_reset();
    return rmdir(f->dir);
}

static void set_route(struct fixture *f, bool with_hash)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__HttpsUpdate *u = pb_new(&swarm__v1__https_update__descriptor);
    Swarm__V1__HttpsRoute *r = pb_new(&swarm__v1__https_route__descriptor);

    pb_set_string(&r->host, "a.test");
    pb_set_string(&r->auth_salt, "salt");
    r->service = 7;
    r->port = 80;
    if (with_hash) {
        Swarm__V1__HttpsPasswordHash *h = pb_new(&swarm__v1__https_password_hash__descriptor);

        pb_set_string(&h->user, "ann");
        pb_set_string(&h->hash, "{SHA}EfatjsUqKYSrqv18O1FlA3hcIHI=");
        pb_add(&r->n_auth_hashes, &r->auth_hashes, h);
    }
    pb_add(&u->n_routes, &u->routes, r);
    assert_int_equal(proxy_desired_update(&f->proxy.desired, u), 0);
}

static bool is_outdated(const struct fixture *f)
{
    proxy_problems_check(&f->proxy);
    return problem_is_set("proxy-outdated", 0);
}

static void replaced_haproxy_is_reported_at_once_and_until_it_stops(void **state)
{
    struct fixture *f = *state;

    assert_false(is_outdated(f));
    assert_int_equal(unlinkat(f->instance.proc_fd, "haproxy", 0), 0);
    assert_true(is_outdated(f));
    sw_list_del(&f->instance.link);
    assert_false(is_outdated(f));
}

static void replaced_verifier_is_reported_while_a_route_uses_it(void **state)
{
    struct fixture *f = *state;

    set_route(f, true);
    assert_false(is_outdated(f));
    assert_int_equal(unlinkat(f->instance.proc_fd, "verifier", 0), 0);
    assert_true(is_outdated(f));
    set_route(f, false);
    assert_false(is_outdated(f));
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(replaced_haproxy_is_reported_at_once_and_until_it_stops),
        T(replaced_verifier_is_reported_while_a_route_uses_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
