/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/choice.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"

#define REPLACES_LABEL "\"swarm.replaces." /* the only sign of a restore in earlier manifests */

/* One entry of one backup. */
struct saved {
    const Swarm__V1__ManifestEntry *entry;
    size_t backup;
};

/* The volumes of the own backups from one index on, by name and then newest first. */
struct index {
    const struct backup_history *h;
    struct saved *v;
    size_t n;
};

static bool is(const char *member, const char *value)
{
    return strcmp(member, value) == 0;
}

static bool has_data(const struct backup_history *h, const Swarm__V1__ManifestEntry *entry)
{
    return manifest_has_item(entry) && (h->has_data == NULL || h->has_data(h->arg, entry));
}

bool backup_entry_matches(const Swarm__V1__ManifestEntry *entry, const char *reference)
{
    const char *slash = strrchr(reference, '/');
    const size_t len = slash != NULL ? (size_t)(slash - reference) : 0;

    if (slash == NULL || !is(entry->name, slash + 1))
        return is(entry->name, reference);
    return (strncmp(entry->hostname, reference, len) == 0 && entry->hostname[len] == '\0') ||
           (strncmp(entry->node_id, reference, len) == 0 && entry->node_id[len] == '\0');
}

/* ---- own backups ---- */

bool backup_is_own(const struct backup_history *h, size_t index)
{
    const char *cluster = h->cluster_id, *origin = h->restored_from;

    for (size_t i = 0; i <= index; i++) {
        const Swarm__V1__Manifest *m = h->manifests[i];

        if (m != NULL && (*cluster == '\0' || (*origin != '\0' && is(m->id, origin)))) {
            cluster = m->cluster_id;
            origin = m->restored_from;
        }
    }
    return h->manifests[index] != NULL && (is(h->manifests[index]->cluster_id, cluster) ||
                                           is(h->manifests[index]->cluster_id, h->cluster_id));
}

static int by_name_and_age(const void *left, const void *right)
{
    const struct saved *a = left, *b = right;
    const int r = strcmp(a->entry->name, b->entry->name);

    return r != 0 ? r : (a->backup > b->backup) - (a->backup < b->backup);
}

/* @name: of the only volume to include; NULL for all. */
static struct index index_for(const struct backup_history *h, size_t first, const char *name)
{
    struct index x = { .h = h };
    size_t total = 0;

    for (size_t i = first; i < h->n; i++)
        total += h->manifests[i] != NULL ? h->manifests[i]->n_volumes : 0;
    x.v = sw_calloc(total + 1, sizeof(*x.v));
    for (size_t i = first; i < h->n; i++) {
        const Swarm__V1__Manifest *m = backup_is_own(h, i) ? h->manifests[i] : NULL;

        for (size_t k = 0; m != NULL && k < m->n_volumes; k++) {
            if (name == NULL || is(m->volumes[k]->name, name))
                x.v[x.n++] = (struct saved){ m->volumes[k], i };
        }
    }
    qsort(x.v, x.n, sizeof(*x.v), by_name_and_age);
    return x;
}

static void index_fini(struct index *x)
{
    sw_free(x->v);
}

/* Return: the part of @x that has the volumes of this name; borrowed. */
static struct index index_part(const struct index *x, const char *name)
{
    size_t first = 0, end = x->n;

    while (first < end) {
        const size_t middle = first + (end - first) / 2;

        if (strcmp(x->v[middle].entry->name, name) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    while (end < x->n && is(x->v[end].entry->name, name))
        end++;
    return (struct index){ x->h, x->v + first, end - first };
}

/* ---- predecessors; each index has one name ---- */

/* True if @copy already had its present state in the backup @backup. */
static bool was_there(const struct index *x, const Swarm__V1__ManifestEntry *copy, size_t backup)
{
    for (size_t i = 0; i < x->n && x->v[i].backup <= backup; i++) {
        if (x->v[i].backup == backup && is(x->v[i].entry->copy_id, copy->copy_id) &&
            is(x->v[i].entry->copy_state, copy->copy_state))
            return true;
    }
    return false;
}

/* Replicas have copies side by side, and a conversion to another driver takes the files along.
 * @last: the newest entry of the other copy that is not diverged, or else its oldest one. */
static bool has_replaced(const struct index *x, struct saved successor, struct saved last)
{
    const Swarm__V1__ManifestEntry *newer = successor.entry, *older = last.entry;
    const bool diverged = is(older->copy_state, "diverged");
    const bool followed = diverged || manifest_is_home(older);

    if (is(older->copy_state, "outdated") || is(older->copy_state, "unwritten") ||
        !is(older->driver, newer->driver) || (!diverged && was_there(x, newer, last.backup)))
        return false;
    /* The restore of a cluster gives each volume a new ID. */
    if (!is(x->h->manifests[last.backup]->cluster_id,
            x->h->manifests[successor.backup]->cluster_id) &&
        !is(newer->copy_origin, COPY_ORIGIN_CREATED))
        return false;
    return is(older->hostname, newer->hostname) || (followed && !is(newer->copy_state, "unused"));
}

/* Collects what the backups say about the copy at @first, which is its newest entry. */
static void follow_copy(const struct index *x, size_t first, struct saved *last, struct saved *data)
{
    *last = x->v[first];
    *data = (struct saved){ 0 };
    for (size_t i = first; i < x->n; i++) {
        if (!is(x->v[i].entry->copy_id, last->entry->copy_id))
            continue;
        if (is(last->entry->copy_state, "diverged"))
            *last = x->v[i];
        if (data->entry == NULL && has_data(x->h, x->v[i].entry))
            *data = x->v[i];
    }
}

/* @data: the newest entry of the predecessor that can be restored. @last: as for has_replaced(). */
static bool find_predecessor(const struct index *x, struct saved successor, struct saved *last,
                             struct saved *data)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs seen = { 0 };
    const Swarm__V1__ManifestEntry *e = successor.entry;

    if (e->copy_id[0] == '\0' || is(e->copy_origin, COPY_ORIGIN_IMPORTED) ||
        is(e->copy_state, "outdated") || is(e->copy_state, "diverged"))
        return false;
    sw_strs_add(&seen, e->copy_id);
    sw_strs_add(&seen, "");
    for (size_t i = 0; i < x->n; i++) {
        if (sw_strs_has(&seen, x->v[i].entry->copy_id))
            continue;
        sw_strs_add(&seen, x->v[i].entry->copy_id);
        follow_copy(x, i, last, data);
        if (data->entry != NULL && has_replaced(x, successor, *last))
            return true;
    }
    return false;
}

const Swarm__V1__ManifestEntry *backup_predecessor(const struct backup_history *h, size_t index,
                                                   const Swarm__V1__ManifestEntry *entry)
{
    SW_CLEANUP(index_fini) struct index x = index_for(h, index, entry->name);
    struct saved last, data;

    return find_predecessor(&x, (struct saved){ entry, index }, &last, &data) ? data.entry : NULL;
}

/* ---- volumes ---- */

/* @as_home: a name without a node means only a home. An entry has no state if no service followed the volume. */
static bool is_meant(const Swarm__V1__ManifestEntry *entry, const char *reference, bool as_home)
{
    return backup_entry_matches(entry, reference) &&
           (!as_home || strchr(reference, '/') != NULL || manifest_is_home(entry) ||
            is(entry->copy_state, ""));
}

static bool has_volume(const struct backup_history *h, size_t index, const char *reference,
                       bool as_home)
{
    const Swarm__V1__Manifest *m = h->manifests[index];

    for (size_t i = 0; m != NULL && i < m->n_volumes; i++) {
        if (is_meant(m->volumes[i], reference, as_home) && has_data(h, m->volumes[i]))
            return true;
    }
    return false;
}

static bool was_saved(const struct backup_history *h, const char *reference, bool as_home)
{
    for (size_t i = 0; i < h->n; i++) {
        const Swarm__V1__Manifest *m = h->manifests[i];

        for (size_t k = 0; m != NULL && k < m->n_volumes; k++) {
            if (is_meant(m->volumes[k], reference, as_home) && manifest_has_item(m->volumes[k]))
                return true;
        }
    }
    return false;
}

/* A user who names a node does not mean a predecessor on another one. If the backup has both copies,
 * the plan of the restore asks for the node. */
static void check_volume(const struct backup_history *h, struct saved chosen, const char *reference,
                         struct sw_strs *doubts)
{
    SW_CLEANUP(index_fini) struct index x = index_for(h, chosen.backup, chosen.entry->name);
    const char *id = h->manifests[chosen.backup]->id;
    struct saved last, data;

    if (!find_predecessor(&x, chosen, &last, &data) || data.backup == chosen.backup ||
        (strchr(reference, '/') != NULL && !is(data.entry->hostname, chosen.entry->hostname)))
        return;
    sw_strs_take(
        doubts, sw_asprintf("the newest backup of %s is of a volume on %s that started empty after "
                            "an earlier one was lost or removed: use \"--at %s %s/%s\" for the "
                            "earlier one as of %.19sZ, or \"--at %s\" for the new one",
                            reference, chosen.entry->hostname, h->manifests[data.backup]->id,
                            data.entry->hostname, data.entry->name, data.entry->captured_at, id));
}

static void check_volumes(const struct backup_history *h, size_t index,
                          const struct sw_strs *references, struct sw_strs *doubts)
{
    const Swarm__V1__Manifest *m = h->manifests[index];

    for (size_t i = 0; i < references->n; i++) {
        for (size_t k = 0; k < m->n_volumes; k++) {
            if (backup_entry_matches(m->volumes[k], references->v[i]) && has_data(h, m->volumes[k]))
                check_volume(h, (struct saved){ m->volumes[k], index }, references->v[i], doubts);
        }
    }
}

static const char *saved_last(const struct backup_history *h, const struct sw_strs *references)
{
    for (size_t i = 0; i < h->n; i++) {
        for (size_t k = 1; k < references->n; k++) {
            if (has_volume(h, i, references->v[k], true) && backup_is_own(h, i))
                return references->v[k];
        }
    }
    return references->v[references->n - 1];
}

int backup_choose_for_volumes(const struct backup_history *h, const struct sw_strs *references,
                              struct sw_strs *doubts, struct sw_err *err)
{
    const bool any = is(references->v[0], BACKUP_ANY_VOLUME);
    const char *first = any ? saved_last(h, references) : references->v[0];

    for (size_t i = 0; i < h->n; i++) {
        if (has_volume(h, i, first, any) && backup_is_own(h, i)) {
            check_volumes(h, i, references, doubts);
            return (int)i;
        }
    }
    for (size_t i = 0; i < h->n; i++) {
        if (!has_volume(h, i, first, any))
            continue;
        sw_strs_take(doubts, sw_asprintf("this cluster has no backup of %s, but another cluster "
                                         "has: use \"--at %s\" for its volume as of %.19sZ",
                                         first, h->manifests[i]->id, h->manifests[i]->created_at));
        return (int)i;
    }
    if (h->n == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "the repository has no backup yet");
    if (was_saved(h, first, any))
        return sw_err_set(
            err, SW_E_CORRUPT,
            "every backup of the volume %s is damaged: see \"swarm snapshot status\". "
            "If the volume still has that data, \"swarm snapshot create\" repairs them",
            first);
    return sw_err_set(err, SW_E_NOT_FOUND, "no backup has the volume %s", first);
}

/* ---- the cluster ---- */

static bool has_state(const Swarm__V1__Manifest *m)
{
    return m != NULL && manifest_has_item(m->state);
}

/* A cluster that was created anew, and then given the old repository, has none of the old data. */
static void check_other_clusters(const struct backup_history *h, size_t index,
                                 struct sw_strs *doubts)
{
    const Swarm__V1__Manifest *m = h->manifests[index];

    if (m->restored_from[0] != '\0' || strstr(m->nodes, REPLACES_LABEL) != NULL)
        return;
    for (size_t i = index + 1; i < h->n; i++) {
        if (!has_state(h->manifests[i]) || is(h->manifests[i]->cluster_id, m->cluster_id))
            continue;
        sw_strs_take(doubts,
                     sw_asprintf("several clusters write to this repository: choose a backup with "
                                 "--at, such as %s or %s",
                                 m->id, h->manifests[i]->id));
        return;
    }
}

static char *describe_successor(const struct backup_history *h, struct saved successor,
                                struct saved last, struct saved data)
{
    const bool usable = has_state(h->manifests[last.backup]) && has_data(h, last.entry) &&
                        !is(last.entry->copy_state, "diverged");
    SW_CLEANUP(sw_free_ptr)
    char *whole =
        usable ? sw_asprintf("use \"--at %s\" for the cluster as of %.19sZ, or ",
                             h->manifests[last.backup]->id, h->manifests[last.backup]->created_at)
               : sw_strdup("use ");

    return sw_asprintf("volume %s/%s started empty after %s/%s was lost or removed: %s\"--at %s\" "
                       "and then \"swarm volume restore --at %s %s/%s\"",
                       successor.entry->hostname, successor.entry->name, data.entry->hostname,
                       data.entry->name, whole, h->manifests[successor.backup]->id,
                       h->manifests[data.backup]->id, data.entry->hostname, data.entry->name);
}

static void check_successors(const struct backup_history *h, size_t index, struct sw_strs *doubts)
{
    SW_CLEANUP(index_fini) struct index all = index_for(h, index, NULL);
    const Swarm__V1__Manifest *m = h->manifests[index];

    for (size_t i = 0; i < m->n_volumes; i++) {
        const struct index x = index_part(&all, m->volumes[i]->name);
        const struct saved successor = { m->volumes[i], index };
        struct saved last, data;

        if (has_data(h, successor.entry) && find_predecessor(&x, successor, &last, &data))
            sw_strs_take(doubts, describe_successor(h, successor, last, data));
    }
}

int backup_choose_for_cluster(const struct backup_history *h, struct sw_strs *doubts,
                              struct sw_err *err)
{
    for (size_t i = 0; i < h->n; i++) {
        struct backup_history own = *h;

        if (!has_state(h->manifests[i]))
            continue;
        own.cluster_id = h->manifests[i]->cluster_id;
        own.restored_from = h->manifests[i]->restored_from;
        check_other_clusters(&own, i, doubts);
        check_successors(&own, i, doubts);
        return (int)i;
    }
    return sw_err_set(err, SW_E_NOT_FOUND, "the repository has no backup yet");
}
