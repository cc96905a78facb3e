/* SPDX-License-Identifier: Apache-2.0
 * priv.h - archives, the manifest and the files on the disk. Private to the folder. Paths are relative to
 * the volume. Functions without @err return 0 or -errno. */
#ifndef SWARM_AGENT_VOLUME_PROJECT_PRIV_H
#define SWARM_AGENT_VOLUME_PROJECT_PRIV_H

#include <sys/stat.h>

#include "agent/volume/project/project.h"
#include "common/base/map.h"
#include "swarm/v1/project.pb-c.h"

#define PROJECT_DEPTH_MAX (2 * SW_PROJECT_DEPTH_MAX) /* a subpath, and an archive below it */
#define PROJECT_MANIFEST  "manifest"                 /* in the records */
#define PROJECT_PREVIOUS  "previous-" /* begins the names of directories in the records */

/* Beside the files of an import, until its first task. */
#define PROJECT_COLLECTED  SW_PROJECT_RECORDS ".import" /* see import.c */
#define PROJECT_OWNER_MARK SW_PROJECT_RECORDS ".owner"  /* see owner.c */

/* The version of files that were copied from another stack. That of an archive is 0 or odd. */
#define PROJECT_COPIED 2

/* ---- content.c ---- */

struct project_content {          /* set @archive, and zero the rest */
    const struct sw_buf *archive; /* borrowed; may be compressed */
    const uint8_t *data;          /* the current chunk */
    size_t len;
    size_t stream, next_stream; /* where in @archive that chunk begins and ends */
    struct sw_buf expanded;
};

constexpr int PROJECT_CONTENT_END = 1;

struct project_item;
struct project_items;

/** project_content_next() - make the next chunk the current one.
 * Return: 0; PROJECT_CONTENT_END; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int project_content_next(struct project_content *c, struct sw_err *err);
void project_content_fini(struct project_content *c);
/** project_item_write() - write the content of the regular file @it to @fd. @items is no listing. */
[[nodiscard]] int project_item_write(struct project_items *items, const struct project_item *it,
                                     int fd);
/** project_archive_digest() - the SHA-256 of @archive without compression. Return: false if it cannot be read. */
[[nodiscard]] bool project_archive_digest(const struct sw_buf *archive,
                                          uint8_t out[SW_SHA256_BYTES]);

/* ---- archive.c ---- */

struct project_item {
    Swarm__V1__ProjectEntry *entry;
    size_t stream, offset;       /* the chunk in which a regular file begins, and where in it */
    char *link;                  /* the target of a symbolic link */
    struct project_item *parent; /* NULL for SW_PROJECT_ROOT */
    bool implied;                /* a directory that only the subpath calls for */
    bool has_children;
    bool unsent; /* see SW_PROJECT_UID_UNSENT */
    /* For update.c: */
    char *staged;   /* its path in the staging directory, if it has changed */
    bool is_nested; /* it is staged inside its parent, with its final owner and mode */
    bool is_placed; /* the staged entry has been moved to its path, maybe with its parent */
    bool needed;    /* it must exist, for the mount or for a change below it */
    bool missing;   /* it is needed, and the disk lacks it or has another type there */
    bool changed;
    bool ignored; /* it stands for a file that was not sent, or it or its parent has a conflict */
    bool resets;  /* the disk lacks the mount, or a permission replaces it or its parent */
};

struct project_items { /* parents first; a zeroed struct is empty */
    struct project_item **v;
    size_t n;
    struct sw_map by_path;
    struct project_content content;
    bool is_listing; /* the content of a file is missing */
};

/** project_items_read() - list the directories above the valid @subpath, and then the entries of @archive.
 * That may be compressed, and @out borrows it. An empty buffer stands for an empty directory. Release @out also after a failure.
 * Return: 0; SW_E_INVALID; SW_E_PROTOCOL; -ENOMEM. */
[[nodiscard]] int project_items_read(struct project_items *out, const char *subpath,
                                     const struct sw_buf *archive, struct sw_err *err);
void project_items_fini(struct project_items *items);

/* ---- disk.c ---- */

struct project_file {
    int fd;         /* O_PATH */
    struct stat st; /* st_mode is 0 if the path does not exist, or leads through a symbolic link */
};
#define PROJECT_FILE(name) SW_CLEANUP(project_file_close) struct project_file name = { .fd = -1 }

/** project_file_open() - open @path below @dir without following links. Release @f with project_file_close(), also
 * after a failure. Return: 0, also if the path does not exist; -errno. */
[[nodiscard]] int project_file_open(struct project_file *f, int dir, const char *path);
void project_file_close(struct project_file *f);
/** project_file_read() - append the content of a regular file to @out. */
[[nodiscard]] int project_file_read(const struct project_file *f, size_t max_bytes,
                                    struct sw_buf *out);
[[nodiscard]] int project_file_chmod(const struct project_file *f, mode_t mode);
/** project_file_link() - give it the further @name in @dir. */
[[nodiscard]] int project_file_link(const struct project_file *f, int dir, const char *name);
/** project_file_read_same() - like project_file_matches() for a regular file, whose content it appends to the empty @out. */
bool project_file_read_same(const struct project_file *f, const Swarm__V1__ProjectEntry *e,
                            struct sw_buf *out);
/** project_file_matches() - whether it has the type and content of @e. An unreadable file does not. */
bool project_file_matches(const struct project_file *f, const Swarm__V1__ProjectEntry *e);
/** project_open_dir() - open a directory for reading. Return: a descriptor; -errno. */
[[nodiscard]] int project_open_dir(int dir, const char *path);
/** project_make_dir() - likewise, but create it if it is missing. */
[[nodiscard]] int project_make_dir(int dir, const char *name);
/** project_previous_name() - the name in PROJECT_PREVIOUS of a file with this digest, for sw_free(). */
char *project_previous_name(const uint8_t *sha256, size_t len);
/** project_previous_is_written() - whether such a file no longer has the content that it is named after. */
bool project_previous_is_written(int dir, const char *name);

/* ---- manifest.c ---- */

struct project_volume {
    int root; /* locked */
    Swarm__V1__ProjectManifest *manifest;
    struct sw_map by_path; /* its entries */
    bool was_interrupted;  /* the last update was, so its changes may not be synced */
    char *not_imported;    /* if set, it stands for SW_PROJECT_ROOT; see project_import_source() */
    /* For conflict.c: the directories that it has read, and the journals of entries there. */
    struct sw_map searched;
    struct sw_strs journals;
};

/** project_volume_open() - lock the directory @path with LOCK_SH or LOCK_EX, and load its manifest. One that
 * is missing or invalid counts as empty. Release @v also after a failure. */
[[nodiscard]] int project_volume_open(struct project_volume *v, const char *path, int lock);
void project_volume_close(struct project_volume *v);
/** project_volume_find() - project_file_open() in the volume, also before project_import(). */
[[nodiscard]] int project_volume_find(const struct project_volume *v, const char *path,
                                      struct project_file *f);
/** project_manifest_decode() - Return: release with pb_free(); NULL if it is invalid. */
Swarm__V1__ProjectManifest *project_manifest_decode(const uint8_t *data, size_t len);
/** project_manifest_entry() - borrowed; its mode is 0 if the manifest lacks @path. */
Swarm__V1__ProjectEntry *project_manifest_entry(struct project_volume *v, const char *path);
/** project_manifest_set() - copy @e into the entry with its path. */
void project_manifest_set(struct project_volume *v, const Swarm__V1__ProjectEntry *e);
/** project_manifest_save() - replace the file in the directory @records atomically, and sync it. */
[[nodiscard]] int project_manifest_save(const struct project_volume *v, int records);
/** project_manifest_has_mount_point() - whether one is at or below @path. */
bool project_manifest_has_mount_point(const struct project_volume *v, const char *path);
/** project_same_content() - whether two entries have the same type and content. */
bool project_same_content(const Swarm__V1__ProjectEntry *a, const Swarm__V1__ProjectEntry *b);

/* ---- compare.c ---- */

/** project_volume_compare() - as project_compare(). */
Swarm__V1__MountContent project_volume_compare(const struct project_volume *v, size_t *entries,
                                               bool *has_logs);
/** project_file_is_changed() - whether tasks have created, changed or deleted @f, which is at @path, or anything below it.
 * Bytecode does not count. */
bool project_file_is_changed(const struct project_volume *v, const char *path,
                             const struct project_file *f);

/* ---- conflict.c ---- */

/** project_is_conflict() - whether changing @path to @next, or deleting it if that is NULL, would undo a change of tasks.
 * All paths that will be asked about must have had a project_manifest_entry() before the first call. */
bool project_is_conflict(struct project_volume *v, const char *path,
                         const Swarm__V1__ProjectEntry *next);
/** project_journal_owner() - the file whose journal @path may be, such as "d/app.db" for "d/app.db-wal". Pure.
 * Return: for sw_free(); NULL if there is none. */
char *project_journal_owner(const char *path);
/** project_find_journals() - add the journals of @path that tasks have written to @out. @has_content: not all are empty. */
[[nodiscard]] int project_find_journals(struct project_volume *v, const char *path,
                                        struct sw_strs *out, bool *has_content);
/** project_forget_journals() - have the directories read again. */
void project_forget_journals(struct project_volume *v);

/* ---- permission.c ---- */

/** project_may_replace() - whether project_permit_replacing() applies to @path and the archive with this digest. */
bool project_may_replace(const struct project_volume *v, const char *path,
                         const uint8_t archive[SW_SHA256_BYTES]);
/** project_permission_name() - the file that records this, for sw_free(). */
char *project_permission_name(const char *path);

/* ---- peers.c ---- */

struct project_peers { /* zero at first */
    const struct project_item *dir;
    int *dirs; /* that directory in each peer; negative if it lacks it */
    size_t n;
};

void project_peers_fini(struct project_peers *p);
/** project_link_from_peer() - create @name in @dir as a hard link to the regular file @it of one of u->peers.
 * Return: false if none is suitable, or the link fails. */
bool project_link_from_peer(struct project_peers *p, const struct project_update *u,
                            const struct project_item *it, int dir, const char *name);

/* ---- import.c ---- */

/** project_import() - if the directory @root is an ordinary volume, move its content to SW_PROJECT_ROOT.
 * With @is_file, its only entry gets that name. */
[[nodiscard]] int project_import(int root, bool is_file);
/** project_import_source() - what project_import() would move: "." or the name of the only entry.
 * Return: for sw_free(); NULL if nothing, or if @root cannot be read. */
char *project_import_source(int root, bool is_file);

#endif
