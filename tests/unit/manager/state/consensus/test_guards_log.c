/* SPDX-License-Identifier: Apache-2.0
 * test_guards_log.c - the guards that need a real log on a real disk: G5, G7, G8 and G12. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "cluster.h"
#include "common/log/log.h"
#include "manager/state/consensus/core.h"

#define OFF(n) SW_BIT(n)

static void ignore_result(void *arg, int status, uint64_t index, int result)
{
    (void)arg;
    (void)status;
    (void)index;
    (void)result;
}

/* ---- G5 -------------------------------------------------------------------------------------- */

#define MIB ((size_t)1 << 20)

static char large_entry[3 * MIB / 2]; /* five fill a segment up to 7.5 MiB */

static bool has_failed(struct cluster *cl, void *arg)
{
    (void)arg;
    return cl->n[0].fatal;
}

static void propose_large(struct consensus *c, unsigned n)
{
    struct sw_err err;

    for (unsigned i = 0; i < n; i++)
        (void)consensus_propose(c, large_entry, sizeof(large_entry), ignore_result, NULL, &err);
}

static void write_entry(struct consensus *c)
{
    propose_large(c, 1);
}

static void write_segments(struct consensus *c)
{
    propose_large(c, 25);
}

static void write_snapshot(struct consensus *c)
{
    struct sw_err err;

    (void)consensus_snapshot_now(c, ignore_result, NULL, &err);
}

static void no_snapshots(struct consensus_options *o)
{
    o->snapshot_bytes = 1024 * MIB;
}

/* Calls @write on a member with 9 MiB of state, while no file may grow beyond @limit_bytes. */
static void assert_write_is_fatal(void (*write)(struct consensus *c), size_t limit_bytes,
                                  const char *message)
{
    struct rlimit usual;
    struct cluster cl;
    bool failed;

    cluster_init(&cl);
    cl.tweak = no_snapshots;
    cl.n[0].m.keep = true;
    cluster_grow(&cl, 1);
    for (unsigned i = 0; i < 6; i++)
        assert_int_equal(cluster_propose(&cl, 0, large_entry, sizeof(large_entry), NULL), 0);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &usual), 0);
    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ limit_bytes, usual.rlim_max }), 0);
    write(cl.n[0].c);
    failed = cluster_until(&cl, has_failed, NULL, 30000);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_true(failed);
    assert_int_equal(cl.n[0].fatal_err.code, -EIO);
    assert_non_null(strstr(cl.n[0].fatal_err.msg, message));
    cluster_fini(&cl);
}

/* libraft 0.22 does not report these three failures, but retries them without end. */
static void failed_append_is_fatal(void **state)
{
    (void)state;
    assert_write_is_fatal(write_entry, 2 * MIB, "write the raft log");
}

static void failed_creation_of_a_segment_is_fatal(void **state)
{
    (void)state;
    assert_write_is_fatal(write_segments, 8 * MIB - 4096, "write the raft log");
}

static void failed_snapshot_write_is_fatal(void **state)
{
    (void)state;
    assert_write_is_fatal(write_snapshot, 8 * MIB, "write a raft snapshot");
}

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

/* Overwrites a part of the entries in the first open segment, as a torn write would. */
static void damage_open_segment(const char *dir)
{
    char pattern[256];
    glob_t found;
    int fd;

    (void)snprintf(pattern, sizeof(pattern), "%s/log/open-*", dir);
    assert_int_equal(glob(pattern, 0, NULL, &found), 0);
    fd = open(found.gl_pathv[0], O_WRONLY | O_CLOEXEC);
    assert_int_equal(pwrite(fd, (char[256]){ 0 }, 256, 1024), 256);
    close(fd);
    globfree(&found);
}

/* A real log: 40 entries of 13 bytes, the process killed, then opened again with @disable2.
 * Returns how many are applied; or the error of opening. */
static int entries_after_kill(unsigned disable, bool damaged, unsigned disable2)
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
    if (damaged)
        damage_open_segment(cl.n[0].dir);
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
    if (CONS_LIBRAFT_0_15) /* 0.22 refuses to write them */
        assert_true(entries_after_kill(OFF(8), false, OFF(8)) < 40); /* silently lost */
    assert_int_equal(entries_after_kill(0, false, 0), 40);
}

static void a_lost_tail_is_noticed_at_start(void **state)
{
    (void)state;
    assert_in_range(entries_after_kill(0, true, OFF(8)), 0, 39);
    assert_int_equal(entries_after_kill(0, true, 0), SW_E_CORRUPT);
}

/* ---- G12 ------------------------------------------------------------------------------------- */

#define POOL_THREADS 4 /* of libuv */

static uv_sem_t disk_goes_on;

static void stall(uv_work_t *work)
{
    (void)work;
    uv_sem_wait(&disk_goes_on);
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

/* Without the guard, libraft 0.15 uses freed memory. Run with SWARM_NO_G12=1 to see it. */
static void closing_waits_for_a_truncation(void **state)
{
    (void)state;
    assert_true(survives_closing_during_truncation(getenv("SWARM_NO_G12") != NULL ? OFF(12) : 0));
    if (!CONS_LIBRAFT_0_15)
        assert_true(survives_closing_during_truncation(OFF(12)));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unfit_file_systems_are_refused_in_words),
        cmocka_unit_test(an_unfit_file_system_is_not_written_to),
        cmocka_unit_test(entries_of_odd_length_survive_a_restart),
        cmocka_unit_test(a_lost_tail_is_noticed_at_start),
        cmocka_unit_test(closing_waits_for_a_truncation),
        cmocka_unit_test(failed_append_is_fatal),
        cmocka_unit_test(failed_creation_of_a_segment_is_fatal),
        cmocka_unit_test(failed_snapshot_write_is_fatal),
    };

    sw_log_init("test_guards_log", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
