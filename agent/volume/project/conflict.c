/* SPDX-License-Identifier: Apache-2.0
 * conflict.c - whether a change of the project would undo one of tasks. See rule 9 of the README. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"

/* ---- journals -------------------------------------------------------------------------------- */

/* Only the name links a journal to its database: once the writer has been killed, neither has a lock or is open, and an
 * encrypted one has no header. Other dots do not count, because of pairs such as Gemfile and Gemfile.lock. */
char *project_journal_owner(const char *path)
{
    const char *name = basename(path), *word = name + strlen(name);

    while (word > name && islower((unsigned char)word[-1]))
        word--;
    if (*word == '\0' || word - name < 2 || (word[-1] != '-' && strcmp(word - 1, ".wal") != 0))
        return nullptr;
    return sw_strndup(path, (size_t)(word - 1 - path));
}

struct search {
    struct project_volume *volume;
    const char *dir;
};

static int note_journal(void *arg, int, const char *name)
{
    const struct search *s = arg;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", s->dir, name);
    SW_CLEANUP(sw_free_ptr) char *owner = project_journal_owner(path);

    if (owner != nullptr && sw_strmap_get(&s->volume->by_path, owner) != nullptr)
        sw_strs_take(&s->volume->journals, sw_steal(path));
    return 0;
}

/* Each directory is read once, however many of its files change. */
static int search_beside(struct project_volume *v, const char *path)
{
    const char *slash = strrchr(path, '/');
    SW_CLEANUP(sw_free_ptr)
    char *dir = slash != nullptr ? sw_strndup(path, (size_t)(slash - path)) : nullptr;
    Swarm__V1__ProjectEntry *key;
    PROJECT_FILE(f);
    int r;

    if (dir == nullptr || sw_strmap_get(&v->searched, dir) != nullptr)
        return 0;
    r = project_volume_find(v, dir, &f);
    if (r == 0 && S_ISDIR(f.st.st_mode))
        r = copy_tree_each(f.fd, note_journal, &(struct search){ v, dir });
    if (r < 0)
        return r;
    key = project_manifest_entry(v, dir);
    sw_strmap_set(&v->searched, key->path, key);
    return 0;
}

int project_find_journals(struct project_volume *v, const char *path, struct sw_strs *out,
                          bool *has_content)
{
    int r = search_beside(v, path);

    *has_content = false;
    for (size_t i = 0; r == 0 && i < v->journals.n; i++) {
        const char *journal = v->journals.v[i];
        SW_CLEANUP(sw_free_ptr)
        char *owner = strstr(journal, path) == journal ? project_journal_owner(journal) : nullptr;
        PROJECT_FILE(f);

        if (owner == nullptr || strcmp(owner, path) != 0)
            continue;
        r = project_volume_find(v, journal, &f);
        if (r == 0 && S_ISREG(f.st.st_mode) && project_file_is_changed(v, journal, &f)) {
            sw_strs_add(out, journal);
            *has_content |= f.st.st_size > 0;
        }
    }
    return r;
}

void project_forget_journals(struct project_volume *v)
{
    sw_map_fini(&v->searched);
    sw_map_init(&v->searched);
    sw_strs_fini(&v->journals);
}

/* True also if the directory cannot be read. */
static bool has_written_journal(struct project_volume *v, const char *path)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs journals = { 0 };
    bool has_content;

    return project_find_journals(v, path, &journals, &has_content) < 0 || has_content;
}

/* The database would apply the journal of another machine, or lose its own. */
static bool is_journal_of_changed_file(struct project_volume *v, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *owner = project_journal_owner(path);
    PROJECT_FILE(f);

    return owner != nullptr && project_volume_find(v, owner, &f) == 0 && S_ISREG(f.st.st_mode) &&
           (project_file_is_changed(v, owner, &f) || has_written_journal(v, owner));
}

/* ---- the comparison -------------------------------------------------------------------------- */

/* Whether tasks have put a file or a link where the missing @path needs a directory. */
static bool is_below_file_of_tasks(const struct project_volume *v, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_strdup(path);

    for (char *slash; (slash = strrchr(dir, '/')) != nullptr;) {
        PROJECT_FILE(f);

        *slash = '\0';
        if (project_volume_find(v, dir, &f) == 0 && f.st.st_mode != 0)
            return !S_ISDIR(f.st.st_mode) && project_file_is_changed(v, dir, &f);
    }
    return false;
}

bool project_is_conflict(struct project_volume *v, const char *path,
                         const Swarm__V1__ProjectEntry *next)
{
    const Swarm__V1__ProjectEntry *base = project_manifest_entry(v, path);
    PROJECT_FILE(f);

    if (project_volume_find(v, path, &f) < 0)
        return false; /* the update fails there too */
    if (next != nullptr && (project_same_content(base, next) || project_file_matches(&f, next)))
        return false;
    /* A directory is deleted only if it is empty. */
    if (next == nullptr && (f.st.st_mode == 0 || S_ISDIR(base->mode)))
        return false;
    if (project_file_is_changed(v, path, &f) ||
        (f.st.st_mode == 0 && is_below_file_of_tasks(v, path)))
        return true;
    return S_ISREG(f.st.st_mode != 0 ? f.st.st_mode : next->mode) &&
           (has_written_journal(v, path) || is_journal_of_changed_file(v, path));
}
