/* SPDX-License-Identifier: Apache-2.0
 * test_backup_year.c - a year of backups with the default retention, while volumes change, move, are
 * renamed, removed and created again, and nodes are down.
 *
 * The size of an item stands for its contents. The model remembers what each run has saved of each volume,
 * and after each day compares that with what a restore would take. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/backup/choice.h"
#include "common/backup/retention.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "tests/lib/test_rounds.h"

#define ID          "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define SEEDS       TEST_ROUNDS(2)
#define DAYS        400
#define NAMES       12
#define NODES       3
#define VOLUMES_MAX 1024
#define BACKUPS_MAX 256
#define DAY_NS      (86400 * SW_NS_PER_S)
#define START_NS    (20461 * DAY_NS) /* 2026-01-08 */

#define HALF_YEAR_DAYS    181
#define SEVEN_MONTHS_DAYS 215
#define WHOLE_MAX         (14 + 15 + 9 + 7) /* for the scheduled backups, and again for all */

/* A volume from its creation to its removal. */
struct volume {
    unsigned name;
    unsigned node;
    bool exists;
    bool renamed; /* it began with the files of another one */
    int64_t contents;
    int64_t saved;  /* the contents at the last run that could read it; 0 if none could */
    int listed_day; /* of the last run that had an item of it */
};

struct world {
    uint64_t random;
    int day;
    int64_t last_contents;
    unsigned down_node;                 /* NODES if none is */
    struct volume volumes[VOLUMES_MAX]; /* the index is the copy's ID */
    size_t n_volumes;
    struct retention_entry backups[BACKUPS_MAX]; /* newest first */
    size_t n_backups;
    unsigned n_reduced, n_lapsed, n_doubts;
};

static const struct retention_policy policy = { 14, { 0, 14, 8, 6 }, START_NS };

static unsigned below(struct world *w, unsigned n)
{
    return (unsigned)(sw_hash_u64(++w->random) % n);
}

/* ---- the cluster ---- */

static struct volume *existing(struct world *w, unsigned name)
{
    for (size_t i = 0; i < w->n_volumes; i++) {
        if (w->volumes[i].name == name && w->volumes[i].exists)
            return &w->volumes[i];
    }
    return NULL;
}

static struct volume *create(struct world *w, unsigned name)
{
    assert_true(w->n_volumes < VOLUMES_MAX);
    w->volumes[w->n_volumes] = (struct volume){
        .name = name, .node = below(w, NODES), .exists = true, .contents = ++w->last_contents
    };
    return &w->volumes[w->n_volumes++];
}

/* Volume 0 always exists. The higher names are left alone for more than half of the year. */
static void change_one_volume(struct world *w)
{
    const unsigned names = w->day > 100 && w->day < 350 ? NAMES / 2 : NAMES;
    const unsigned name = 1 + below(w, names - 1), other = 1 + below(w, names - 1);
    struct volume *v = existing(w, name);
    const unsigned action = below(w, 4);

    if (v == NULL) {
        (void)create(w, name);
    } else if (v->node == w->down_node) {
        return;
    } else if (action == 0) {
        v->node = below(w, NODES);
    } else if (action == 1 && existing(w, other) == NULL) {
        struct volume *renamed = create(w, other);

        renamed->contents = v->contents;
        renamed->renamed = true;
        v->exists = false;
    } else {
        v->exists = false;
        if (action == 2)
            (void)create(w, name);
    }
}

static void write_files(struct world *w)
{
    for (struct volume *v = w->volumes; v < w->volumes + w->n_volumes; v++) {
        if (v->exists && (v->name == 0 || below(w, 2) == 0))
            v->contents = ++w->last_contents;
    }
}

/* ---- the repository ---- */

static Swarm__V1__ManifestEntry *new_item(int64_t contents)
{
    Swarm__V1__ManifestEntry *e = pb_new(&swarm__v1__manifest_entry__descriptor);

    pb_set_string(&e->snapshot, contents != 0 ? ID : "");
    pb_set_string(&e->sha256, ID);
    pb_set_string(&e->file, "/f");
    e->size = contents;
    return e;
}

/* A volume on a node that is down gets its previous item. */
static void add_volume(struct world *w, Swarm__V1__Manifest *m, struct volume *v)
{
    Swarm__V1__ManifestEntry *e;

    if (v->node != w->down_node)
        v->saved = v->contents;
    v->listed_day = w->day;
    e = new_item(v->saved);
    e->name = sw_asprintf("v%u", v->name);
    e->hostname = sw_asprintf("node%u", v->node);
    e->node_id = sw_strdup(e->hostname);
    e->copy_id = sw_asprintf("%td", v - w->volumes);
    pb_set_string(&e->copy_state, "current");
    pb_set_string(&e->copy_origin, v->renamed ? COPY_ORIGIN_IMPORTED : COPY_ORIGIN_CREATED);
    pb_set_string(&e->error, v->node == w->down_node ? "down" : "");
    m->complete &= v->node != w->down_node;
    pb_add(&m->n_volumes, &m->volumes, e);
}

static void expire(struct world *w)
{
    size_t n = 0;

    retention_decide(w->backups, w->n_backups, "own", &policy);
    for (size_t i = 0; i < w->n_backups; i++) {
        const struct retention_entry b = w->backups[i];
        SW_CLEANUP(sw_free_ptr) char *kept = b.expired ? retention_kept_volumes(b.manifest) : NULL;

        if (b.expired && b.n_last_copies == 0) {
            /* Nothing goes before the time that the status has announced. */
            w->n_lapsed += b.manifest->reduced;
            assert_true(
                !b.manifest->reduced ||
                retention_last_copy_expiry_ns(&policy, manifest_time_ns(b.manifest->created_at)) <=
                    manifest_time_ns(w->backups[0].manifest->created_at));
            pb_free(b.manifest);
            continue;
        }
        w->n_reduced += b.expired && !b.manifest->reduced;
        if (b.expired)
            retention_reduce(b.manifest, kept);
        w->backups[n++] = b;
    }
    w->n_backups = n;
}

/* The scheduled backup is at minute 0 of the day. */
static void back_up(struct world *w, int minute)
{
    Swarm__V1__Manifest *m = pb_new(&swarm__v1__manifest__descriptor);
    char now[SW_RFC3339_MAX];

    write_files(w);
    sw_rfc3339(START_NS + w->day * DAY_NS + minute * 60 * SW_NS_PER_S, now);
    pb_set_string(&m->created_at, now);
    pb_set_string(&m->cluster_id, "own");
    m->id = sw_asprintf("%d.%d", w->day, minute);
    m->manual = minute > 0;
    m->complete = true;
    m->state = new_item(1);
    for (struct volume *v = w->volumes; v < w->volumes + w->n_volumes; v++) {
        if (v->exists)
            add_volume(w, m, v);
    }
    assert_true(w->n_backups < BACKUPS_MAX);
    memmove(w->backups + 1, w->backups, w->n_backups++ * sizeof(*w->backups));
    w->backups[0] = (struct retention_entry){ .manifest = m };
    expire(w);
}

/* ---- the checks ---- */

static int age_days(const struct world *w, const Swarm__V1__Manifest *m)
{
    return w->day - (int)((manifest_time_ns(m->created_at) - START_NS) / DAY_NS);
}

/* Apart from the whole backups, the repository has one item for each recently removed volume. */
static void check_bounds(const struct world *w)
{
    size_t n_whole = 0, n_items = 0, n_removed = 0;
    int previous_age = 0;
    uint32_t daily = 0;

    for (size_t i = 0; i < w->n_backups; i++) {
        const Swarm__V1__Manifest *m = w->backups[i].manifest;
        const int age = age_days(w, m);

        assert_in_range(age, 0, SEVEN_MONTHS_DAYS);
        for (size_t k = 0; m->reduced && k < m->n_volumes; k++) {
            assert_true(strcmp(m->volumes[k]->name, "v0") != 0 || m->volumes[k]->expired ||
                        !manifest_has_item(m->volumes[k]));
            n_items += manifest_has_item(m->volumes[k]);
        }
        if (m->reduced)
            continue;
        n_whole++;
        daily |= !m->manual && age <= 14 ? 1u << age : 0;
        assert_in_range(age - previous_age, 0, previous_age < 49 ? 13 : 45);
        previous_age = age;
    }
    for (const struct volume *v = w->volumes; v < w->volumes + w->n_volumes; v++)
        n_removed += !v->exists && v->saved != 0 && w->day - v->listed_day <= SEVEN_MONTHS_DAYS;
    assert_in_range(n_whole, 1, 2 * WHOLE_MAX);
    assert_in_range(n_items, 0, n_removed);
    assert_int_equal(daily, (2u << SW_MIN(w->day, 14)) - 1);
    /* The first backups may have been partial. */
    assert_true(previous_age >= SW_MIN(w->day, HALF_YEAR_DAYS) - 14);
}

/* Return: the newest volume with @name before the index @end that has been saved; or NULL. */
static const struct volume *last_saved(const struct world *w, unsigned name, size_t end)
{
    while (end-- > 0) {
        if (w->volumes[end].name == name && w->volumes[end].saved != 0)
            return &w->volumes[end];
    }
    return NULL;
}

static const Swarm__V1__ManifestEntry *entry_of(const Swarm__V1__Manifest *m, const char *name)
{
    size_t i = 0;

    while (strcmp(m->volumes[i]->name, name) != 0)
        assert_true(++i < m->n_volumes);
    return m->volumes[i];
}

/* Between half a year and seven months, a volume may or may not have expired. */
static void check_restore(struct world *w, const struct backup_history *h, unsigned name)
{
    const struct volume *v = last_saved(w, name, w->n_volumes), *before;
    SW_CLEANUP(sw_strs_fini) struct sw_strs references = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs doubts = { 0 };
    const Swarm__V1__ManifestEntry *entry, *predecessor;
    struct sw_err err;
    int at;

    sw_strs_take(&references, sw_asprintf("v%u", name));
    at = backup_choose_for_volumes(h, &references, &doubts, &err);
    if (at < 0) {
        assert_true(v == NULL || w->day - v->listed_day > HALF_YEAR_DAYS);
        return;
    }
    assert_non_null(v);
    entry = entry_of(h->manifests[at], references.v[0]);
    assert_int_equal(entry->size, v->saved);
    before = v->renamed ? NULL : last_saved(w, name, (size_t)(v - w->volumes));
    predecessor = backup_predecessor(h, (size_t)at, entry);
    assert_int_equal(doubts.n, predecessor != NULL);
    if (predecessor == NULL) {
        assert_true(before == NULL || w->day - before->listed_day > HALF_YEAR_DAYS);
        return;
    }
    assert_true(before != NULL && predecessor->size == before->saved);
    w->n_doubts++;
}

static void check_restores(struct world *w)
{
    const Swarm__V1__Manifest *manifests[BACKUPS_MAX];
    const struct backup_history h = {
        .manifests = manifests, .n = w->n_backups, .cluster_id = "own", .restored_from = ""
    };
    SW_CLEANUP(sw_strs_fini) struct sw_strs doubts = { 0 };
    struct sw_err err;

    for (size_t i = 0; i < w->n_backups; i++)
        manifests[i] = w->backups[i].manifest;
    for (unsigned name = 0; name < NAMES; name++)
        check_restore(w, &h, name);
    assert_int_equal(backup_choose_for_cluster(&h, &doubts, &err), 0);
}

static void simulate(struct world *w)
{
    (void)create(w, 0);
    for (w->day = 0; w->day < DAYS; w->day++) {
        const int n_manual = below(w, 30) == 0 ? 20 : below(w, 5) == 0;

        if (w->day % 2 == 0)
            w->down_node = below(w, 8) == 0 ? below(w, NODES) : NODES;
        for (int minute = 0; minute <= n_manual; minute++) {
            if (below(w, 4) == 0)
                change_one_volume(w);
            back_up(w, minute);
        }
        check_bounds(w);
        check_restores(w);
    }
}

static void the_repository_stays_bounded_and_restores_give_the_last_saved_contents(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        SW_CLEANUP(sw_free_ptr) struct world *w = sw_calloc(1, sizeof(*w));

        w->random = seed << 32;
        simulate(w);
        print_message("seed %u: %zu volumes; %zu backups left, %u reduced, %u of those expired\n",
                      (unsigned)seed, w->n_volumes, w->n_backups, w->n_reduced, w->n_lapsed);
        assert_true(w->n_reduced > 0 && w->n_lapsed > 0 && w->n_doubts > 0);
        while (w->n_backups > 0)
            pb_free(w->backups[--w->n_backups].manifest);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_repository_stays_bounded_and_restores_give_the_last_saved_contents),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
