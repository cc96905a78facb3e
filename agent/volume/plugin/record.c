/* SPDX-License-Identifier: Apache-2.0
 * record.c - the file of each stored volume. A volume's name may contain slashes, so the file is named
 * by its SHA-256 digest.
 *
 * A symbolic link to that file occupies the path that a local volume of the same name would have. No
 * empty volume can therefore be created there, even if the file is unreadable. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/volume/plugin/priv.h"
#include "common/base/id.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

#define FILE_NAME_CHARS ((size_t)2 * SW_SHA256_BYTES)

struct entry_save {
    struct volume_entry *entry; /* NULL if it has been freed */
    volume_done *done;
    void *arg;

    /* These belong to the thread. */
    char *parent, *dir, *path;
    char *link;            /* NULL if no local volume can have the name */
    struct sw_buf content; /* empty: delete the file */
    int result;
    struct sw_err err;
};

static char *path_of(const struct volumes *all, const char *name)
{
    uint8_t digest[SW_SHA256_BYTES];
    char hex[FILE_NAME_CHARS + 1];

    sw_sha256(name, strlen(name), digest);
    sw_hex(digest, sizeof(digest), hex);
    return sw_asprintf("%s/%s", all->of_plugins->dir, hex);
}

static void load_one(struct volumes *all, const char *file)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", all->of_plugins->dir, file);
    SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__PluginVolumeRecord *record = NULL;
    struct volume_entry *e;
    struct sw_err err;

    if (sw_file_read(path, 2 * VOLUME_RECORD_MAX, &content, &err) != 0 ||
        pb_unpack(&swarm__v1__plugin_volume_record__descriptor, content.data, content.len, &record,
                  &err) < 0 ||
        !sw_plugin_name_is_valid(record->driver) || volume_entry_find(all, record->name) != NULL) {
        log_error("the record of a plugin's volume is unreadable path=%s", path);
        return;
    }
    e = volume_entry_add(all, sw_steal(record));
    e->stored = e->listed = true;
    plugins_expect(all->o.plugins, e->record->driver);
}

int volume_entries_load(struct volumes *all, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = open(all->of_plugins->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs files = { 0 };
    const int r = dir >= 0 ? sw_dir_names(dir, &files) : -errno;

    if (r < 0 && r != -ENOENT && r != -ENOTDIR)
        return sw_err_errno(err, -r, "read '%s'", all->of_plugins->dir);
    for (size_t i = 0; i < files.n; i++) {
        if (strlen(files.v[i]) == FILE_NAME_CHARS) /* not a temporary file */
            load_one(all, files.v[i]);
    }
    return 0;
}

static int sync_parent(struct entry_save *s)
{
    SW_CLEANUP(sw_close_ptr) int parent = open(s->parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return parent < 0 || fsync(parent) < 0 ? sw_err_errno(&s->err, errno, "sync '%s'", s->parent)
                                           : 0;
}

static const char *link_target(const struct entry_save *s)
{
    return s->path + strlen(s->parent) + 1;
}

static int write_file(struct entry_save *s)
{
    int r = mkdir(s->dir, 0700) == 0 ? sync_parent(s) : 0;

    if (r == 0)
        r = sw_file_write(s->path, s->content.data, s->content.len, 0600, &s->err);
    if (r < 0 || s->link == NULL)
        return r;
    if (symlink(link_target(s), s->link) == 0)
        return sync_parent(s);
    return errno == EEXIST ? 0 : sw_err_errno(&s->err, errno, "make '%s'", s->link);
}

static int remove_file(struct entry_save *s)
{
    char target[2 * FILE_NAME_CHARS] = "";

    if (s->link != NULL && readlink(s->link, target, sizeof(target) - 1) > 0 &&
        strcmp(target, link_target(s)) == 0 && sw_file_remove(s->link, &s->err) < 0)
        return s->err.code;
    return sw_file_remove(s->path, &s->err);
}

static void save(void *arg)
{
    struct entry_save *s = arg;

    s->result = s->content.len > 0 ? write_file(s) : remove_file(s);
}

static void on_saved(void *arg)
{
    struct entry_save *s = arg;

    if (s->entry != NULL) {
        s->entry->save = NULL;
        s->entry->dirty |= s->result < 0;
        s->done(s->arg, s->result < 0 ? &s->err : NULL);
    }
    sw_buf_fini(&s->content);
    sw_free(s->parent);
    sw_free(s->dir);
    sw_free(s->path);
    sw_free(s->link);
    sw_free(s);
}

void volume_entry_save(struct volume_entry *e, volume_done *done, void *arg)
{
    struct entry_save *s = e->save = sw_malloc(sizeof(*s));
    struct sw_err ignored;

    *s = (struct entry_save){ .entry = e,
                              .done = done,
                              .arg = arg,
                              .parent = sw_strdup(e->all->dir),
                              .dir = sw_strdup(e->all->of_plugins->dir),
                              .path = path_of(e->all, e->record->name),
                              .content = SW_BUF_INIT };
    if (sw_name_volume(e->record->name, &ignored) == 0)
        s->link = sw_asprintf("%s/%s", e->all->dir, e->record->name);
    if (e->stored && pb_pack(e->record, &s->content) < 0)
        sw_out_of_memory();
    e->dirty = false;
    sw_work_queue(e->all->o.loop, SW_WORK_SHORT, save, on_saved, s);
}

void volume_entry_cancel_save(struct volume_entry *e)
{
    if (e->save != NULL)
        e->save->entry = NULL;
    e->save = NULL;
}
