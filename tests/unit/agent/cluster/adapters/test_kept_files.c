/* SPDX-License-Identifier: Apache-2.0
 * The node's tasks mount the volumes "a" and "b". lstat(2) is replaced, so that it can block on "a". */
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/adapters/kept_files.h"
#include "agent/cluster/worker/worker.h"
#include "agent/volume/driver.h"
#include "agent/volume/volume.h"
#include "common/project/mount.h"

static atomic_bool is_frozen, a_has_files, b_has_files;
static atomic_int n_blocked;
static sem_t has_blocked, thawed;
static char reported[256];
static int n_reports;

int __wrap_lstat(const char *path, struct stat *st);
int __wrap_lstat(const char *path, struct stat *st)
{
    (void)st;
    if (*path == 'a' && is_frozen) {
        n_blocked++;
        sem_post(&has_blocked);
        sem_wait(&thawed);
    }
    return (*path == 'a' ? a_has_files : b_has_files) ? 0 : -1;
}

bool sw_project_mount_is_named(const Swarm__V1__Mount *m)
{
    return m != NULL;
}

void worker_each(struct worker *w, void (*visit)(void *arg, const struct worker_task *t), void *arg)
{
    static char a[] = "a", b[] = "b";
    Swarm__V1__Mount *mounts[] = { &(Swarm__V1__Mount){ .source = a },
                                   &(Swarm__V1__Mount){ .source = b } };
    Swarm__V1__ContainerSpec c = { .mounts = mounts, .n_mounts = 2 };

    (void)w;
    visit(arg, &(struct worker_task){ .spec = &(Swarm__V1__ContainerConfig){ .container = &c } });
}

const struct volume *volume_find(const struct volumes *all, const char *name,
                                 enum volume_purpose purpose)
{
    static struct volume v;

    (void)all;
    (void)purpose;
    v.name = (char *)(uintptr_t)name;
    return &v;
}

int volume_files(const struct volume *v, const char **path, struct sw_err *err)
{
    (void)err;
    *path = v->name;
    return 0;
}

void problem_set(const char *kind, uint64_t network, unsigned prevents, const char *format, ...)
{
    va_list ap;

    assert_string_equal(kind, "kept-files");
    assert_true(network == 0 && prevents == PROBLEM_WARNING);
    va_start(ap, format);
    (void)vsnprintf(reported, sizeof(reported), format, ap);
    va_end(ap);
    n_reports++;
}

void problem_clear(const char *kind, uint64_t network)
{
    (void)kind;
    (void)network;
    strcpy(reported, "volume none");
    n_reports++;
}

static const char *review(struct kept_files_state *k, uv_loop_t *loop)
{
    const int before = n_reports;

    kept_files_review(k, loop, NULL, NULL);
    while (n_reports == before)
        (void)uv_run(loop, UV_RUN_ONCE);
    return strstr(reported, "volume ");
}

static void frozen_volume_keeps_its_last_result_and_stops_no_other_search(void **state)
{
    struct kept_files_state k = { 0 };
    uv_loop_t loop;

    (void)state;
    assert_int_equal(uv_loop_init(&loop) | sem_init(&has_blocked, 0, 0) | sem_init(&thawed, 0, 0),
                     0);
    a_has_files = true;
    assert_string_equal(review(&k, &loop), "volume a");
    is_frozen = b_has_files = true;
    kept_files_review(&k, &loop, NULL, NULL);
    sem_wait(&has_blocked);
    assert_string_equal(review(&k, &loop), "volume a, b");
    b_has_files = false;
    assert_string_equal(review(&k, &loop), "volume a");
    assert_int_equal(n_blocked, 1);

    is_frozen = a_has_files = false;
    sem_post(&thawed);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_string_equal(review(&k, &loop), "volume none");
    kept_files_fini(&k);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frozen_volume_keeps_its_last_result_and_stops_no_other_search),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
