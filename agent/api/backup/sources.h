/* SPDX-License-Identifier: Apache-2.0
 * sources.h - the volumes of one group: where their files are, and the facts for way.h.
 *
 * The loop fills the list. It may then lend it to one thread, and must not read @ways or @group meanwhile. */
#ifndef SWARM_AGENT_API_BACKUP_SOURCES_H
#define SWARM_AGENT_API_BACKUP_SOURCES_H

#include <stdatomic.h>

#include "agent/api/backup/archive_command.h"
#include "agent/api/backup/bind_root.h"
#include "agent/api/backup/way.h"
#include "agent/api/backup/writers.h"

struct source { /* all owned */
    char *name;
    char *path;     /* the directory with the files */
    char *own_disk; /* see volume_own_disk(); or NULL */
    char *driver;
    Swarm__V1__Annotations *annotations; /* its labels */
    uint64_t mount_id;
    struct bind_root *bind;          /* NULL unless it is a bind mount */
    struct archive_command *archive; /* or NULL */
    char *archive_problem;           /* why the label for that has no effect; or NULL */
};

struct sources {
    atomic_uint refs;
    char *volumes_dir;
    struct source *v;
    struct way_volume *ways; /* in the order of @v */
    size_t n;
    struct way_group group;
};

/** sources_new() - an empty list with one reference. References may be dropped on any thread. */
struct sources *sources_new(const struct node_backup *b);
struct sources *sources_ref(struct sources *s);
void sources_unref(struct sources *s);

/** sources_add() - add the volume or mount @name. Return: 0; SW_E_NOT_FOUND; SW_E_PRECONDITION; SW_E_CONFLICT. */
[[nodiscard]] int sources_add(struct sources *s, const struct agent_api *a,
                              const struct writers *all, const char *name, struct sw_err *err);

/** sources_choose() - examine the file systems, and choose the ways for the sizes in @s->ways. Blocks. */
void sources_choose(struct sources *s);

#endif
