/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/recheck.h"

#include <string.h>

#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/repository/state.h"
#include "common/crypto/secret.h"

static bool is_item(const char *item, const char *snapshot, const char *file)
{
    const size_t len = strlen(snapshot);

    return strncmp(item, snapshot, len) == 0 && strcmp(item + len, file) == 0;
}

/* @entry: of @b; NULL for its manifest. A backup that follows must not use the key that was found. */
static int read_again(const struct operation *op, const struct catalog_backup *b,
                      const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    struct operation reader = *op;
    struct catalog_backup copy = *b;
    int r;

    reader.bypass_cache = true;
    copy.manifest = NULL;
    if (entry == NULL)
        r = catalog_read(&copy, &reader, err);
    else if (entry == b->manifest->state)
        r = state_open(&reader, entry, err);
    else
        r = item_verify(&reader, entry, err);
    pb_free(copy.manifest);
    sw_wipe(reader.state_key, sizeof(reader.state_key));
    return r;
}

/* Return: as recheck_item(), for a read with the result @r. */
static int judge_read(int r)
{
    return r == SW_E_CANCELED || r == SW_E_DEADLINE ? r : r < 0;
}

int recheck_item(struct operation *op, struct catalog *c, const char *item, bool read,
                 struct sw_err *err)
{
    bool unknown = c->incomplete;

    for (size_t at = 0; at < c->n; at++) {
        struct catalog_backup *b = &c->backups[at];
        const Swarm__V1__ManifestEntry *entry;
        int r;

        if (is_item(item, b->snapshot, "/" MANIFEST_FILE))
            return read ? judge_read(read_again(op, b, NULL, err)) : 1;
        r = judge_read(catalog_read(b, op, err));
        if (r < 0)
            return r;
        unknown |= r > 0;
        for (size_t i = 0; (entry = manifest_entry_at(b->manifest, i)) != NULL; i++) {
            if (!is_item(item, entry->snapshot, entry->file))
                continue;
            return read && json_object_get(c->snapshots, entry->snapshot) != NULL
                       ? judge_read(read_again(op, b, entry, err))
                       : 1;
        }
    }
    return unknown;
}

static bool has_key(const struct catalog *c, const struct sw_strs *items)
{
    const json_t *snapshot;
    const char *id;

    json_object_foreach(c->keys, id, snapshot)
    {
        for (size_t i = 0; i < items->n; i++) {
            if (strncmp(items->v[i], json_string_value(snapshot), json_string_length(snapshot)) ==
                0)
                return true;
        }
    }
    return false;
}

/* A manifest does not say which key its state has. */
int recheck_states(struct operation *op, struct catalog *c, struct sw_strs *items,
                   struct sw_err *err)
{
    if (!has_key(c, items))
        return 0;
    for (size_t at = 0; at < c->n; at++) {
        struct catalog_backup *b = &c->backups[at];
        SW_CLEANUP(sw_free_ptr) char *item = NULL;
        const Swarm__V1__ManifestEntry *state;
        int r = judge_read(catalog_read(b, op, err));

        if (r < 0)
            return r;
        if (r > 0 || !manifest_has_item(b->manifest->state))
            continue;
        state = b->manifest->state;
        item = sw_asprintf("%s%s", state->snapshot, state->file);
        r = state->damaged ? SW_E_CORRUPT : read_again(op, b, state, err);
        if (r == SW_E_CORRUPT)
            sw_strs_insert(items, item);
        else if (r < 0 && r != SW_E_UNAUTHORIZED)
            return r;
    }
    return 0;
}
