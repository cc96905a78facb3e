/* SPDX-License-Identifier: Apache-2.0
 * test_guards_log.c - the guards that need a real log on a real disk: G7, G8 and G12. */
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cluster.h"
#include "common/log/log.h"
#include "manager/consensus/core.h"

#define OFF(n) SW_BIT(n)

/* ---- G7 -------------------------------------------------------------------------------------- */

static void unfit_file_systems_are_refused_in_words(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(cons_dir_fs_verdict(0xef53, "/x", &err), 0);     /* ext4 */
    assert_int_equal(cons_dir_fs_verdict(0x58465342, "/x", &err), 0); /* xfs */
    assert_int_equal(cons_dir_fs_verdict(0x6969, "/x", &err), SW_E_UNSUPPORTED);
    assert_int_equal(cons_dir_fs_verdict((int)0xff534d42, "/x", &err), SW_E_UNSUPPORTED);
    assert_non_null(strstr(err.msg, "/x is on a network"));
    assert_int_equal(
        cons_dir_explain(RAFT_IOERR, "io_getevents: Resource temporarily unavailable", "/x", &err),
        SW_E_UNSUPPORTED);
    assert_non_null(strstr(err.msg, "use ext4 or xfs"));
    assert_int_equal(cons_dir_explain(RAFT_IOERR, "io_setup: Function not implemented", "/x", &err),
                     SW_E_UNSUPPORTED);
    assert_int_equal(cons_dir_explain(RAFT_IOERR, "probe I/O capabilities: failed", "/x", &err),
                     SW_E_UNSUPPORTED);
    assert_int_equal(cons_dir_explain(RAFT_IOERR, "write: No space left on device", "/x", &err),
                     SW_E_EXHAUSTED);
    assert_int_equal(cons_dir_explain(RAFT_CORRUPT, "closed segment", "/x", &err), SW_E_CORRUPT);
}

/* A mount of the child's own. Exit: 0 refused as it must be, 77 not allowed to mount, else wrong.
 */
static void open_on_ramfs(struct cluster *cl)
{
    struct sw_err err;

    if (unshare(CLONE_NEWNS) < 0 || mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
        mount("none", cl->dir, "ramfs", 0, NULL) < 0)
        _exit(77);
    if (cluster_open(cl, 0, true, &err) != SW_E_UNSUPPORTED)
        _exit(1);
    _exit(strstr(err.msg, "ram file system") != NULL ? 0 : 2); /* and not by libraft's probe */
}

static void an_unfit_file_system_is_not_written_to(void **state)
{
    struct cluster cl;
    int status = 0;
    pid_t pid;

    (void)state;
    cluster_init(&cl);
    pid = fork();
    if (pid == 0)
        open_on_ramfs(&cl);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    cluster_fini(&cl);
    assert_true(WIFEXITED(status));
    if (WEXITSTATUS(status) == 77)
        skip(); /* needs a mount namespace with a ramfs */
    assert_int_equal(WEXITSTATUS(status), 0);
}

/* ---- G8 -------------------------------------------------------------------------------------- */

static unsigned g8_disable;

static void odd_lengths(struct consensus_options *o)
{
    o->disable_guards = g8_disable;
}

/* A real log: 40 entries of 13 bytes, the process killed, then opened again with @disable2.
 * Returns how many are applied; or the error of opening. */
static int entries_after_kill(unsigned disable, unsigned disable2)
{
    struct cluster cl;
    struct sw_err err;
    int status = 0;
    pid_t pid;
    int r;

    cluster_init(&cl);
    cl.tweak = odd_lengths;
    g8_disable = disable;
    pid = fork();
    if (pid == 0) {
        if (cluster_open(&cl, 0, true, &err) < 0 || cluster_leader(&cl, 5000) != 0)
            _exit(1);
        for (int i = 0; i < 40; i++) {
            if (cluster_propose(&cl, 0, "thirteen byte", 13, NULL) != 0)
                _exit(2);
        }
        raise(SIGKILL);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFSIGNALED(status));
    g8_disable = disable2;
    r = cluster_open(&cl, 0, false, &err);
    if (r == 0) {
        (void)cluster_leader(&cl, 3000);
        r = (int)cl.n[0].m.count;
    }
    cluster_fini(&cl);
    return r;
}

static void entries_of_odd_length_survive_a_restart(void **state)
{
    (void)state;
    assert_true(entries_after_kill(OFF(8), OFF(8)) < 40); /* silently lost */
    assert_int_equal(entries_after_kill(0, 0), 40);
}

static void a_lost_tail_is_noticed_at_start(void **state)
{
    (void)state;
    assert_int_equal(entries_after_kill(OFF(8), 0), SW_E_CORRUPT);
}

/* ---- G12 ------------------------------------------------------------------------------------- */

#define POOL_THREADS 4 /* of libuv */

static uv_sem_t disk_goes_on;

static void stall(uv_work_t *work)
{
    (void)work;
    uv_sem_wait(&disk_goes_on);
}

static void ignore_result(void *arg, int status, uint64_t index, int result)
{
    (void)arg;
    (void)status;
    (void)index;
    (void)result;
}

static bool another_leads(struct cluster *cl, void *arg)
{
    const struct node *old = arg;

    return old->c->guard.writes == 0 && !old->is_leader &&
           (cl->n[0].is_leader || cl->n[1].is_leader || cl->n[2].is_leader);
}

static bool was_truncated(struct cluster *cl, void *arg)
{
    (void)cl;
    return ((struct node *)arg)->c->guard.cut;
}

static void on_closed(void *arg)
{
    ((struct node *)arg)->c = NULL;
}

/* Closes a former leader while its last entry is being truncated. Return: true if it reopens. */
static bool survives_closing_during_truncation(unsigned off)
{
    uv_work_t stalls[POOL_THREADS];
    struct cluster cl;
    struct sw_err err;
    struct node *old;
    bool good;
    int i;

    cluster_init(&cl);
    cluster_grow(&cl, 3);
    i = cluster_leader(&cl, 20000);
    assert_true(i >= 0);
    old = &cl.n[i];
    cluster_isolate(&cl, i, true);
    assert_int_equal(consensus_propose(old->c, "lost", 4, ignore_result, NULL, &err), 0);
    assert_true(cluster_until(&cl, another_leads, old, 20000));
    cluster_close(&cl, i);
    assert_int_equal(cluster_open(&cl, i, false, &err), 0);
    assert_true(cluster_until(&cl, another_leads, old, 20000));
    old->c->guard.off = off;
    assert_int_equal(uv_sem_init(&disk_goes_on, 0), 0);
    for (unsigned k = 0; k < POOL_THREADS; k++)
        assert_int_equal(uv_queue_work(&cl.loop, &stalls[k], stall, NULL), 0);
    cluster_isolate(&cl, i, false);
    (void)cluster_until(&cl, was_truncated, old, 5000); /* an election would wait for the disk */
    consensus_close(old->c, on_closed, old);
    for (unsigned k = 0; k < 8; k++)
        (void)uv_run(&cl.loop, UV_RUN_NOWAIT);
    for (unsigned k = 0; k < POOL_THREADS; k++)
        uv_sem_post(&disk_goes_on);
    while (old->c != NULL)
        (void)uv_run(&cl.loop, UV_RUN_ONCE);
    good = cluster_open(&cl, i, false, &err) == 0 && cluster_converged(&cl, 20000);
    cluster_fini(&cl);
    uv_sem_destroy(&disk_goes_on);
    return good;
}

/* Without the guard, a libuv worker thread uses freed memory. Run with SWARM_NO_G12=1 to see it. */
static void closing_waits_for_a_truncation(void **state)
{
    (void)state;
    assert_true(survives_closing_during_truncation(getenv("SWARM_NO_G12") != NULL ? OFF(12) : 0));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unfit_file_systems_are_refused_in_words),
        cmocka_unit_test(an_unfit_file_system_is_not_written_to),
        cmocka_unit_test(entries_of_odd_length_survive_a_restart),
        cmocka_unit_test(a_lost_tail_is_noticed_at_start),
        cmocka_unit_test(closing_waits_for_a_truncation),
    };

    sw_log_init("test_guards_log", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
