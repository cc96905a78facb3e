/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/choose.h"

#include <string.h>

void chooser_fini(struct chooser *c)
{
    catalog_fini(&c->catalog);
    sw_free(c->manifests);
}

static bool has_data(const void *catalog, const Swarm__V1__ManifestEntry *entry)
{
    return catalog_has(catalog, entry);
}

int chooser_load(struct chooser *c, struct operation *op, struct sw_err *err)
{
    if (catalog_load(&c->catalog, op, err) < 0)
        return err->code;
    c->manifests = sw_calloc(c->catalog.n + 1, sizeof(const Swarm__V1__Manifest *));
    c->unreadable = c->catalog.n;
    for (size_t i = 0; i < c->catalog.n; i++) {
        struct catalog_backup *b = &c->catalog.backups[i];
        const int r = catalog_read_ahead(&c->catalog, i, op, err);

        if (r == SW_E_DEADLINE || r == SW_E_CANCELED)
            return r;
        c->manifests[i] = b->manifest;
        if (r < 0 && c->unreadable > i && (b->own || op->request->cluster_id[0] == '\0')) {
            c->unreadable = i;
            c->failure = *err;
        }
    }
    c->history = (struct backup_history){ .manifests = c->manifests,
                                          .n = c->catalog.n,
                                          .cluster_id = op->request->cluster_id,
                                          .restored_from = op->request->restored_from,
                                          .has_data = has_data,
                                          .arg = &c->catalog };
    return 0;
}

/* @text is owned. */
static void add_note(Swarm__V1__Manifest *m, char *text)
{
    pb_add(&m->n_notes, &m->notes, text);
}

static void note_partial_cluster(const struct backup_history *h, size_t index,
                                 Swarm__V1__Manifest *m)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__ManifestEntry *entry;
    size_t n = 0;

    for (size_t i = 0; (entry = manifest_entry_at(m, i)) != NULL; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);

        if (entry->error[0] != '\0' && n++ == 0)
            sw_buf_printf(&text, "backup %s is partial: it could not save %s", m->id, name);
    }
    if (n == 0)
        return;
    if (n > 1)
        sw_buf_printf(&text, " and %zu more", n - 1);
    for (size_t i = index + 1; i < h->n; i++) {
        const Swarm__V1__Manifest *older = h->manifests[i];

        if (older != NULL && older->complete && manifest_has_item(older->state) &&
            strcmp(older->cluster_id, m->cluster_id) == 0) {
            sw_buf_printf(&text, "; the newest complete one is %s of %.19sZ", older->id,
                          older->created_at);
            break;
        }
    }
    add_note(m, sw_buf_steal(&text));
}

/* The output of a restore shows the time of the data, but not that a newer backup was passed over. */
static void note_passed_over(const struct backup_history *h, size_t index, const char *reference,
                             Swarm__V1__Manifest *m)
{
    for (size_t i = 0; i < index; i++) {
        const Swarm__V1__Manifest *newer = backup_is_own(h, i) ? h->manifests[i] : NULL;

        for (size_t k = 0; newer != NULL && k < newer->n_volumes; k++) {
            if (newer->volumes[k]->expired || !backup_entry_matches(newer->volumes[k], reference))
                continue;
            add_note(m, sw_asprintf("the newer backup %s has no usable copy of %s", newer->id,
                                    reference));
            return;
        }
    }
}

static int choose_index(const struct chooser *c, const Swarm__V1__BackupRequest *request,
                        struct sw_strs *doubts, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs references = { 0 };
    int at;

    sw_strs_add(&references, request->volume);
    for (size_t i = 0; i < request->n_other_volumes; i++)
        sw_strs_add(&references, request->other_volumes[i]);
    at = request->for_cluster ? backup_choose_for_cluster(&c->history, doubts, err)
                              : backup_choose_for_volumes(&c->history, &references, doubts, err);
    if (c->unreadable < (at >= 0 ? (size_t)at : c->catalog.n)) /* that one may be the right one */
        return sw_err_set(err, c->failure.code, "%s", c->failure.msg);
    if (at >= 0 && request->for_cluster && catalog_is_damaged(&c->catalog, c->manifests[at]))
        return sw_err_set(
            err, SW_E_CORRUPT,
            "the newest backup, %s, is damaged: specify an ID from \"swarm snapshot ls\"",
            c->manifests[at]->id);
    return at;
}

static int choose_newest(struct chooser *c, struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs doubts = { 0 };
    const int at =
        chooser_load(c, op, err) < 0 ? err->code : choose_index(c, op->request, &doubts, err);
    Swarm__V1__Manifest *m;

    if (at < 0)
        return at;
    m = c->catalog.backups[at].manifest;
    if (c->catalog.incomplete)
        sw_strs_take(
            &doubts,
            sw_asprintf("a snapshot of the repository cannot be read, and may be the newest "
                        "backup: try again, or use \"--at %s\" for that of %.19sZ",
                        m->id, m->created_at));
    for (size_t i = 0; i < doubts.n; i++)
        pb_add(&m->n_doubts, &m->doubts, sw_strdup(doubts.v[i]));
    if (c->unreadable < c->catalog.n)
        add_note(m, sw_asprintf("an older backup was not checked for earlier volumes: %s",
                                c->failure.msg));
    if (strcmp(op->request->volume, BACKUP_ANY_VOLUME) == 0) {
        for (size_t i = 0; i < op->request->n_other_volumes; i++)
            note_passed_over(&c->history, (size_t)at, op->request->other_volumes[i], m);
    } else if (!op->request->for_cluster) {
        note_passed_over(&c->history, (size_t)at, op->request->volume, m);
    }
    return at;
}

static int choose_named(struct chooser *c, struct operation *op, struct sw_err *err)
{
    const int at = catalog_load(&c->catalog, op, err) < 0
                       ? err->code
                       : catalog_find(&c->catalog, op->request->id, err);

    return at < 0 || catalog_read(&c->catalog.backups[at], op, err) < 0 ? err->code : at;
}

/* Where the volume's files are gone, only the user can check it. */
static void note_unchecked_archives(const Swarm__V1__BackupRequest *request, Swarm__V1__Manifest *m)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        bool wanted = request->for_cluster || backup_entry_matches(m->volumes[i], request->volume);

        for (size_t k = 0; k < request->n_other_volumes; k++)
            wanted |= backup_entry_matches(m->volumes[i], request->other_volumes[k]);
        if (wanted && manifest_has_unchecked_archive(m->volumes[i]))
            add_note(m, sw_asprintf("an earlier version saved the archive of %s, and may have "
                                    "put its files into the wrong directory: check that they are "
                                    "where the program expects them",
                                    m->volumes[i]->name));
    }
}

int choose_manifest(struct operation *op, Swarm__V1__Manifest **out, struct sw_err *err)
{
    SW_CLEANUP(chooser_fini) struct chooser c = { 0 };
    const int at =
        op->request->id[0] != '\0' ? choose_named(&c, op, err) : choose_newest(&c, op, err);

    if (at < 0)
        return at;
    if (op->request->for_cluster && c.catalog.backups[at].kept != NULL)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "backup %s has expired, and has only volumes for \"swarm volume restore\"",
            c.catalog.backups[at].id);
    if (op->request->for_cluster)
        note_partial_cluster(&c.history, (size_t)at, c.catalog.backups[at].manifest);
    note_unchecked_archives(op->request, c.catalog.backups[at].manifest);
    if (op->request->with_files && catalog_read_contents(&c.catalog.backups[at], op, err) < 0)
        return err->code;
    *out = sw_steal(c.catalog.backups[at].manifest);
    return 0;
}
