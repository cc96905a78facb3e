/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/findings.h"

#include <string.h>

#include "agent/storage/backup/helper/diagnostics.h"
#include "common/base/alloc.h"
#include "common/json/member.h"

#define ID_CHARS 64

/* Return: what follows @prefix at @s; NULL if it is not there, or if @s is NULL. */
static const char *after(const char *s, const char *prefix)
{
    return s != NULL && strncmp(s, prefix, strlen(prefix)) == 0 ? s + strlen(prefix) : NULL;
}

static const char *after_id(const char *s)
{
    return s != NULL && strspn(s, "0123456789abcdef") == ID_CHARS ? s + ID_CHARS : NULL;
}

static void add_id(struct sw_strs *list, const char *s)
{
    SW_CLEANUP(sw_free_ptr) char *id = sw_strndup(s, ID_CHARS);

    sw_strs_insert(list, id);
}

static bool has_id(const struct sw_strs *list, const char *s)
{
    SW_CLEANUP(sw_free_ptr) char *id = sw_strndup(s, ID_CHARS);

    return sw_strs_has(list, id);
}

/* restic 0.17 and later count an interrupted download among the errors of a pack. */
static void parse_pack(struct findings *f, const char *line)
{
    const char *mismatch = after(line, "Pack ID does not match, want ");
    const char *pack = after(line, "pack ");
    const char *rest = after_id(pack);

    if (after_id(mismatch) != NULL)
        add_id(&f->packs, mismatch);
    else if (after(rest, ": unexpected file size") != NULL)
        add_id(&f->packs, pack);
    else if (after(rest, ": does not exist") != NULL)
        add_id(&f->missing_packs, pack);
    else if (after(rest, " contains ") != NULL && strstr(rest, "download error") == NULL)
        add_id(&f->packs, pack);
    else if (after(rest, " contains ") != NULL || after(rest, " failed to download") != NULL)
        f->failed_request |= !has_id(&f->packs, pack) && !has_id(&f->missing_packs, pack);
    f->wrong_index |= f->missing_packs.n > 0;
}

/* @file: the last file that lacks a blob, with its tree. */
static void parse_missing_blob(struct findings *f, const char *line, char **file)
{
    static const char suffix[] = " not found in index";
    const size_t len = strlen(line);
    const char *id;

    if (len < ID_CHARS + strlen(suffix) || strstr(line, "\" blob ") == NULL)
        return;
    id = line + len - strlen(suffix) - ID_CHARS;
    if (after(after_id(id), suffix) == NULL ||
        (*file != NULL && strncmp(*file, line, (size_t)(id - line)) == 0))
        return;
    sw_free(*file);
    *file = sw_strdup(line);
    sw_strs_add_n(&f->blobs, id, ID_CHARS);
}

static void parse_other(struct findings *f, const char *line)
{
    const bool undecodable = diagnostics_says_undecodable(line);

    if (after(line, "  id ") != NULL && strstr(line, " not found in repository") != NULL)
        f->missing_trees = true;
    else if (undecodable && after(line, "error: error loading index") != NULL)
        f->wrong_index = f->unreadable_index = true;
    else if (undecodable && (after(line, "  ") != NULL || after(line, "error: ") != NULL))
        f->other_damage = true;
    else if (after(line, "  ReadFull(") != NULL || after(line, "  Load(") != NULL)
        f->failed_request |= f->packs.n == 0 && !f->wrong_index; /* of a tree */
    f->n_missing += after(line, "  ") != NULL && strstr(line, " not found in ") != NULL;
    f->unindexed_packs |=
        after(line + strspn(line, "0123456789"), " additional files were found") != NULL;
    f->finished |= after(line, "Fatal: repository contains errors") != NULL ||
                   after(line, "Fatal: LoadIndex returned errors") != NULL;
}

void findings_parse(struct findings *f, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *file = NULL;

    for (const char *s = text; *s != '\0'; s += strspn(s, "\r\n")) {
        SW_CLEANUP(sw_free_ptr) char *line = sw_strndup(s, strcspn(s, "\r\n"));

        parse_pack(f, line);
        parse_missing_blob(f, line, &file);
        parse_other(f, line);
        s += strlen(line);
    }
}

/* A volume that is stored as files has two paths. */
static char *item_of(const char *snapshot, const char *path)
{
    const char *name = after(path, "/volumes/");

    if (name == NULL)
        name = after(path, "/attributes/");
    return name != NULL ? sw_asprintf("%s/volumes/%.*s", snapshot, (int)strcspn(name, "/"), name)
                        : sw_asprintf("%s%s", snapshot, path);
}

/* restic writes a message for each unreadable tree into the middle of its JSON. */
void findings_parse_items(const struct findings *f, const char *text, struct sw_strs *items)
{
    static const char owner[] = "\n ... which belongs to snapshot ";
    static const char object[] = "{\"object_type\":";
    const char *end = text + strlen(text);

    for (const char *s = text; (s = strstr(s, object)) != NULL; s++) {
        json_auto_t *match = json_loadb(s, (size_t)(end - s), JSON_DISABLE_EOF_CHECK, NULL);
        const char *snapshot = sw_json_text(match, "snapshot");
        SW_CLEANUP(sw_free_ptr) char *item = item_of(snapshot, sw_json_text(match, "path"));

        if (after_id(snapshot) != NULL)
            sw_strs_insert(items, item);
    }
    for (const char *s = text; (s = strstr(s, owner)) != NULL; s++) {
        if ((f->missing_trees || f->other_damage) && after_id(after(s, owner)) != NULL) {
            SW_CLEANUP(sw_free_ptr) char *snapshot = sw_strndup(after(s, owner), ID_CHARS);

            sw_strs_insert(items, snapshot);
        }
    }
}

bool findings_any(const struct findings *f)
{
    return f->packs.n > 0 || f->blobs.n > 0 || f->wrong_index || f->missing_trees ||
           f->other_damage;
}

void findings_fini(struct findings *f)
{
    sw_strs_fini(&f->packs);
    sw_strs_fini(&f->blobs);
    sw_strs_fini(&f->missing_packs);
}
