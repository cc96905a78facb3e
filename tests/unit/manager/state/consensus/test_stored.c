/* SPDX-License-Identifier: Apache-2.0
 * test_stored.c - a Raft directory that either version of libraft wrote opens with this build's.
 *
 * stored/VERSION is the directory of a running member, as a crash would leave it. It has closed and
 * open segments, a snapshot, several terms, and a recovery from lost quorum.
 * "test_stored FOLDER" writes such a directory with this build's libraft. */
#include <assert.h>
#include <dirent.h>
#include <limits.h>
#include <sys/stat.h>

#include "common/base/macro.h"
#include "common/log/log.h"
#include "fixture.h"

#define MEMBER      1 /* the position of the member that is stored */
#define ENTRIES     30
#define ENTRY_BYTES 9
#define ZEROS_KEPT  64

/* Open segments are allocated in advance, so most of the zeros at their end are left out. */
static void copy_file(const char *from, const char *to)
{
    static uint8_t data[9 << 20];
    FILE *in = fopen(from, "rb");
    FILE *out = fopen(to, "wb");
    size_t len;

    assert(in != NULL && out != NULL);
    len = fread(data, 1, sizeof(data), in);
    if (strstr(from, "/log/open-") != NULL) {
        size_t used = len;

        while (used > 0 && data[used - 1] == 0)
            used--;
        len = SW_MIN(len, used / 8 * 8 + ZEROS_KEPT);
    }
    assert(fwrite(data, 1, len, out) == len);
    assert(fclose(in) == 0 && fclose(out) == 0);
}

static void copy_tree(const char *from, const char *to)
{
    DIR *dir = opendir(from);
    const struct dirent *e;

    assert(dir != NULL && mkdir(to, 0700) == 0);
    while ((e = readdir(dir)) != NULL) {
        char source[PATH_MAX], target[PATH_MAX];

        if (e->d_name[0] == '.' || strcmp(e->d_name, "lock") == 0)
            continue;
        (void)snprintf(source, sizeof(source), "%s/%s", from, e->d_name);
        (void)snprintf(target, sizeof(target), "%s/%s", to, e->d_name);
        if (strcmp(e->d_name, "log") == 0)
            copy_tree(source, target);
        else
            copy_file(source, target);
    }
    closedir(dir);
}

static void propose_entries(struct cluster *cl, unsigned first, unsigned n)
{
    for (unsigned i = first; i < first + n; i++) {
        char text[32];

        (void)snprintf(text, sizeof(text), "entry %02u.", i);
        assert_int_equal(cluster_propose(cl, MEMBER, text, ENTRY_BYTES, NULL), 0);
    }
}

static void assert_entries(const struct machine *m, unsigned n)
{
    assert_int_equal(m->state.len, n * ENTRY_BYTES);
    for (unsigned i = 0; i < n; i++) {
        char text[32];

        (void)snprintf(text, sizeof(text), "entry %02u.", i);
        assert_memory_equal(m->state.data + i * ENTRY_BYTES, text, ENTRY_BYTES);
    }
}

static void take_snapshot(struct cluster *cl)
{
    struct tally t = { 0 };
    struct sw_err err;

    assert_int_equal(consensus_snapshot_now(cl->n[MEMBER].c, on_tally, &t, &err), 0);
    assert_true(cluster_until(cl, tally_one, &t, 20000));
    assert_int_equal(t.ok, 1);
}

static void start_member(struct cluster *cl)
{
    struct sw_err err;

    cl->n[MEMBER].m.keep = true;
    if (cluster_open(cl, MEMBER, false, &err) < 0)
        fail_msg("%s", err.msg);
    assert_int_equal(cluster_leader(cl, 20000), MEMBER);
}

static void write_directory(const char *folder)
{
    struct node *n;
    struct cluster cl;
    struct sw_err err;

    cluster_init(&cl);
    n = &cl.n[MEMBER];
    n->m.keep = true;
    cluster_grow(&cl, 3);
    assert_int_equal(cluster_transfer(&cl, 0, n->id), 0);
    assert_int_equal(cluster_leader(&cl, 20000), MEMBER);
    propose_entries(&cl, 0, 10);
    take_snapshot(&cl);
    propose_entries(&cl, 10, 10);
    for (unsigned i = 0; i < 3; i++)
        cluster_close(&cl, i);
    assert_int_equal(consensus_recover(n->dir, n->id, n->address, &err), 0);
    start_member(&cl);
    propose_entries(&cl, 20, ENTRIES - 20);
    copy_tree(n->dir, folder);
    cluster_fini(&cl);
}

static void open_and_continue(struct cluster *cl, const char *stored)
{
    struct node *joiner = &cl->n[3];
    struct tally t = { 0 };
    struct sw_err err;

    copy_tree(stored, cl->n[MEMBER].dir);
    start_member(cl);
    assert_int_equal(cl->n[MEMBER].m.restores, 1);
    assert_entries(&cl->n[MEMBER].m, ENTRIES);
    assert_true(consensus_is_removed(cl->n[MEMBER].c, 1));

    joiner->m.keep = true;
    assert_int_equal(cluster_open(cl, 3, false, &err), 0);
    assert_int_equal(
        consensus_member_add(cl->n[MEMBER].c, joiner->id, joiner->address, on_tally, &t, &err), 0);
    assert_true(cluster_until(cl, tally_one, &t, 20000));
    propose_entries(cl, ENTRIES, 5);
    assert_true(cluster_converged(cl, 20000));
    assert_entries(&joiner->m, ENTRIES + 5);

    cluster_close(cl, 3); /* it has stored the entry of the recovery too */
    assert_int_equal(cluster_open(cl, 3, false, &err), 0);
    assert_true(cluster_converged(cl, 20000));
    assert_entries(&joiner->m, ENTRIES + 5);
}

#define STORED SWARM_SOURCE_DIR "/tests/unit/manager/state/consensus/stored/"

static void directory_of_libraft_0_15_opens(void **state)
{
    open_and_continue(&((struct fixture *)*state)->cl, STORED "0.15");
}

static void directory_of_libraft_0_22_opens(void **state)
{
    open_and_continue(&((struct fixture *)*state)->cl, STORED "0.22");
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        T(directory_of_libraft_0_15_opens),
        T(directory_of_libraft_0_22_opens),
    };

    sw_log_init("test_stored", getenv("V") != NULL ? SW_LOG_DEBUG : SW_LOG_ERROR);
    if (argc == 2) {
        write_directory(argv[1]);
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
