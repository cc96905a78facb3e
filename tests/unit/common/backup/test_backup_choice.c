/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/backup/choice.h"
#include "common/base/alloc.h"

#define ID          "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define BACKUPS_MAX 8

struct fixture {
    Swarm__V1__Manifest *manifests[BACKUPS_MAX];
    struct backup_history history;
    struct sw_strs doubts;
};

static Swarm__V1__ManifestEntry *new_entry(bool with_item)
{
    Swarm__V1__ManifestEntry *e = pb_new(&swarm__v1__manifest_entry__descriptor);

    pb_set_string(&e->snapshot, with_item ? ID : "");
    pb_set_string(&e->sha256, ID);
    pb_set_string(&e->file, "/f");
    e->size = 1;
    return e;
}

/* A copy of the volume "db" is its node, its ID, and letters: the state current, diverged, outdated or
 * unused, or w for unwritten;
 * i for imported, l for an unknown origin; r for replicated; x for an entry without data; z for damaged data. */
static Swarm__V1__ManifestEntry *parse_copy(const char *word)
{
    static const char *const states[] = { "current", "diverged", "outdated", "unused" };
    Swarm__V1__ManifestEntry *e = new_entry(strchr(word + 2, 'x') == NULL);

    pb_set_string(&e->name, "db");
    e->hostname = sw_asprintf("node%c", word[0]);
    e->damaged = strchr(word + 2, 'z') != NULL;
    e->copy_id = sw_strndup(word + 1, 1);
    pb_set_string(&e->driver, strchr(word + 2, 'r') != NULL ? "replicated" : "local");
    pb_set_string(&e->captured_at, "2026-01-02T03:04:05.6Z");
    if (strchr(word + 2, 'l') == NULL)
        pb_set_string(&e->copy_origin, strchr(word + 2, 'i') != NULL ? "imported" : "created");
    for (size_t i = 0; i < 4; i++) {
        if (strchr(word + 2, states[i][0]) != NULL)
            pb_set_string(&e->copy_state, states[i]);
    }
    if (strchr(word + 2, 'w') != NULL)
        pb_set_string(&e->copy_state, "unwritten");
    return e;
}

static bool is_intact(const void *arg, const Swarm__V1__ManifestEntry *entry)
{
    (void)arg;
    return !entry->damaged;
}

/* Backups are separated by commas, newest first, and have the IDs b0, b1 and so on. Each begins with its
 * cluster, followed by the number of the backup that it was restored from, if any. */
static void fixture_init(struct fixture *f, const char *text, const char *cluster, const char *from)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);
    char *backups = copy, *words;

    *f = (struct fixture){ .history = { .cluster_id = cluster, .restored_from = from } };
    f->history.has_data = is_intact;
    f->history.manifests = (const Swarm__V1__Manifest *const *)f->manifests;
    while ((words = strsep(&backups, ",")) != NULL) {
        Swarm__V1__Manifest *m = pb_new(&swarm__v1__manifest__descriptor);
        const char *word = strsep(&words, " ");

        m->id = sw_asprintf("b%zu", f->history.n);
        m->cluster_id = sw_strndup(word, 1);
        m->state = new_entry(true);
        if (word[1] != '\0')
            m->restored_from = sw_asprintf("b%c", word[1]);
        while ((word = strsep(&words, " ")) != NULL)
            pb_add(&m->n_volumes, &m->volumes, parse_copy(word));
        f->manifests[f->history.n++] = m;
    }
}

static void fixture_fini(struct fixture *f)
{
    for (size_t i = 0; i < f->history.n; i++)
        pb_free(f->manifests[i]);
    sw_strs_fini(&f->doubts);
}

static void assert_doubt(const struct fixture *f, const char *doubt)
{
    assert_int_equal(f->doubts.n, doubt != NULL);
    if (doubt != NULL && strstr(f->doubts.v[0], doubt) == NULL)
        assert_string_equal(f->doubts.v[0], doubt);
}

/* The cluster that asks is A, which was restored from the backup @from. */
static void assert_volume(const char *text, const char *from, const char *reference, int index,
                          const char *doubt)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs references = { 0 };
    struct fixture f;
    struct sw_err err;

    fixture_init(&f, text, "A", from);
    sw_strs_add(&references, reference);
    assert_int_equal(backup_choose_for_volumes(&f.history, &references, &f.doubts, &err), index);
    assert_doubt(&f, doubt);
    fixture_fini(&f);
}

static void assert_cluster(const char *text, const char *doubt)
{
    struct fixture f;
    struct sw_err err;

    fixture_init(&f, text, "", "");
    assert_int_equal(backup_choose_for_cluster(&f.history, &f.doubts, &err), 0);
    assert_doubt(&f, doubt);
    fixture_fini(&f);
}

static void any_volume_means_the_newest_own_backup_that_has_one_of_them(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs references = { 0 };
    struct fixture f;
    struct sw_err err;

    (void)state;
    fixture_init(&f, "A 3Rc,B 1Pc,A 2Qc,A 1Pc 2Qc", "A", "");
    sw_strs_add(&references, BACKUP_ANY_VOLUME);
    sw_strs_add(&references, "node4/db");
    assert_int_equal(backup_choose_for_volumes(&f.history, &references, &f.doubts, &err),
                     SW_E_NOT_FOUND);
    assert_string_equal(err.msg, "no backup has the volume node4/db");
    sw_strs_add(&references, "node1/db");
    sw_strs_add(&references, "node2/db");
    assert_int_equal(backup_choose_for_volumes(&f.history, &references, &f.doubts, &err), 2);
    assert_doubt(&f, NULL);
    fixture_fini(&f);
}

static void any_volume_without_a_node_means_a_home_on_any_node(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs references = { 0 };
    struct fixture f;
    struct sw_err err;

    (void)state;
    fixture_init(&f, "A 3Ru,A 3Ru 2Pc,A 1Pc", "A", "");
    sw_strs_add(&references, BACKUP_ANY_VOLUME);
    sw_strs_add(&references, "db");
    assert_int_equal(backup_choose_for_volumes(&f.history, &references, &f.doubts, &err), 1);
    assert_doubt(&f, NULL);
    fixture_fini(&f);
}

static void newest_backup_with_the_data_is_chosen(void **state)
{
    (void)state;
    assert_volume("A 1Pc,A 1Pc", "", "db", 0, NULL);
    assert_volume("A,A 1Pcx,A 1Pc", "", "db", 2, NULL);
    assert_volume("A 1Scx,A 2Pc", "", "db", 1, NULL);
    assert_volume("A 1Sc,A 2Pc", "", "node2/db", 1, NULL);
    assert_volume("A 1Pc", "", "node/db", SW_E_NOT_FOUND, NULL);
    assert_volume("A 1Pcz,A 1Pcz", "", "db", SW_E_CORRUPT, NULL);
}

static void empty_successor_names_the_last_backup_of_its_predecessor(void **state)
{
    (void)state;
    assert_volume("A 1Sc,A 1Sc,A 2Pc,A 2Pc", "", "db", 0,
                  "\"--at b2 node2/db\" for the earlier one as of 2026-01-02T03:04:05Z, or \"--at "
                  "b0\"");
    assert_volume("A 1Sc,A 1Sc 2Pd,A 2Pc", "", "db", 0, "--at b1 node2/db");
    assert_volume("A 1Sc,A 2Pcx,A 2Pc", "", "db", 0, "--at b2 node2/db");
    assert_volume("A 1Sc,A 1Su 2Pc", "", "db", 0, "--at b1 node2/db");
    assert_volume("A 1Scl,A 2Pcl", "", "db", 0, "--at b1 node2/db");
    assert_volume("A 1Scr,A 2Pcr", "", "db", 0, "--at b1 node2/db");
    /* removed and created again on the same node, also without a service */
    assert_volume("A 1S,A,A 1P", "", "node1/db", 0, "--at b2 node1/db");
}

static void copy_that_has_the_data_or_was_chosen_is_no_successor(void **state)
{
    (void)state;
    assert_volume("A 2Pc,A 1Pc", "", "db", 0, NULL);           /* moved */
    assert_volume("A 1Sci,A 2Pc", "", "db", 0, NULL);          /* restored */
    assert_volume("A 1Scrl,A 1Pcl", "", "db", 0, NULL);        /* converted */
    assert_volume("A 1Sc,A 1Sc 2Po,A 2Pc", "", "db", 0, NULL); /* volume use */
    assert_volume("A 1Sc,A 1Sc 2Pc", "", "db", 0, NULL);       /* scaled down */
    assert_volume("A 1Pc 2Sc,A 1Pc", "", "node2/db", 0, NULL); /* scaled up */
    assert_volume("A 1S,A 2P", "", "db", 0, NULL);             /* unrelated */
    assert_volume("A 1Sc,A 2Pc", "", "node1/db", 0, NULL);     /* named by its node */
    assert_volume("A 1Sc,A 2Pcx", "", "db", 0, NULL);          /* no alternative */
    assert_volume("A 1Sc 2Pd,A 2Pc", "", "db", 0, NULL);       /* the plan asks for the node */
}

static void volume_of_another_cluster_is_a_doubt(void **state)
{
    (void)state;
    assert_volume("A,B 1Pc", "", "db", 1, "another cluster has: use \"--at b1\"");
    assert_volume("B 1Qc,A 1Pc,B 1Qc", "", "db", 1, NULL);
}

static void restored_cluster_owns_the_backups_up_to_its_origin(void **state)
{
    (void)state;
    assert_volume("B 1Pc,B 1Pc", "b0", "db", 0, NULL);
    assert_volume("B 1Pc,B 1Pc", "b1", "db", 1, NULL); /* the former cluster has gone on */
    assert_volume("B 1Pc,B", "b1", "db", 0, "another cluster");
    assert_volume("B1,C,C 1Pc", "b0", "db", 2, NULL);
    assert_volume("A1 1Sci,B 2Pc", "b1", "db", 0, NULL);
    assert_volume("A 1Scl,B 2Pcl", "b1", "db", 0, NULL);
    assert_volume("A1 1Sc,B 2Pc", "b1", "db", 0, "--at b1 node2/db"); /* it was skipped */
}

static void restore_of_a_cluster_names_both_ways_to_the_earlier_data(void **state)
{
    (void)state;
    assert_cluster("A 1Sc,A 2Pc", "use \"--at b1\" for the cluster");
    assert_cluster("A 1Sc 2Pd,A 2Pc", "use \"--at b1\" for the cluster");
    assert_cluster("A 1Sc 2Pd", "removed: use \"--at b0\" and then \"swarm volume restore --at b0 "
                                "node2/db\"");
    assert_cluster("A 1Qc 3Sc 2Pd,A 1Qc 2Pc", "volume node3/db started empty");
    assert_cluster("A 1Pc 2Qc,A 1Pc", NULL);
}

static void restore_does_not_miss_an_unwritten_copy(void **state)
{
    (void)state;
    assert_cluster("A 1Sc,A 1Qw,A 2Pw", NULL);
    assert_cluster("A 1Sw,A 2Pc,A 2Pw", "volume node1/db started empty");
}

static void restore_of_a_cluster_doubts_an_unrelated_one(void **state)
{
    (void)state;
    assert_cluster("A,A,B 1Pc", "such as b0 or b2");
    assert_cluster("A2 1Sci,A2 1Sci,B 2Pc", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(newest_backup_with_the_data_is_chosen),
        cmocka_unit_test(any_volume_without_a_node_means_a_home_on_any_node),
        cmocka_unit_test(any_volume_means_the_newest_own_backup_that_has_one_of_them),
        cmocka_unit_test(empty_successor_names_the_last_backup_of_its_predecessor),
        cmocka_unit_test(copy_that_has_the_data_or_was_chosen_is_no_successor),
        cmocka_unit_test(volume_of_another_cluster_is_a_doubt),
        cmocka_unit_test(restored_cluster_owns_the_backups_up_to_its_origin),
        cmocka_unit_test(restore_of_a_cluster_names_both_ways_to_the_earlier_data),
        cmocka_unit_test(restore_of_a_cluster_doubts_an_unrelated_one),
        cmocka_unit_test(restore_does_not_miss_an_unwritten_copy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
