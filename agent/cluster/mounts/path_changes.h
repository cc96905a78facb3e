/* SPDX-License-Identifier: Apache-2.0
 * path_changes.h - remember whether the tasks of a service have ever changed a path of the host. README.md has the
 * rules. Private to the folder. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_PATH_CHANGES_H
#define SWARM_AGENT_CLUSTER_MOUNTS_PATH_CHANGES_H

#include "agent/cluster/mounts/place.h"
#include "swarm/v1/host_path.pb-c.h"

#define PATH_CHANGES_UNUSED_MAX 1000 /* records of changed paths that no task has any more */
#define PATH_CHANGES_FORMER_MAX 200  /* those of them that keep their token, and so are reported */

struct path_changes {
    struct uv_loop_s *loop;
    char *file;
    struct sw_map paths; /* by the key of the place */
    uint64_t starts;
    uint64_t version;           /* counts the modifications of the records */
    uint64_t writing, written;  /* the versions of the last write that has begun, and has ended */
    bool failed;                /* that write */
    struct sw_work *write_work; /* or NULL */
};

struct path_record {
    struct path_changes *owner;
    char *key;
    Swarm__V1__HostPathRecord *record;
    uint64_t version; /* of its last modification */
};

/** path_changes_init() - load the records from @state_dir, and add a place to @places for each that was in use,
 * or was changed and has a token. @loop is borrowed until path_changes_fini(). A file that cannot be read counts as empty. */
void path_changes_init(struct path_changes *c, struct uv_loop_s *loop, const char *state_dir,
                       struct sw_map *places);
void path_changes_fini(struct path_changes *c);
/** path_changes_add_place() - add the place of a path of the host to @places, unless it is there. The strings are
 * copied; @volume is "" for a bind mount. Return: the place, borrowed. */
struct place *path_changes_add_place(struct path_changes *c, struct sw_map *places,
                                     const char *service, const char *target, const char *path,
                                     const char *volume);
/** path_changes_trim() - delete the records without a place in @places that are not needed, and apply the limits. */
void path_changes_trim(struct path_changes *c, const struct sw_map *places);
/** path_changes_save() - begin to write the records, if they were modified or the last write has failed. */
void path_changes_save(struct path_changes *c);

/** path_changes_note_start() - the task with the key @task is about to start, with the @token of its claim or 0. It may be repeated. */
void path_changes_note_start(struct path_record *p, uint64_t task, uint64_t token);
/** path_changes_allow_start() - true if there is a checksum or none is needed, and the record is on the disk or could
 * not be written. */
bool path_changes_allow_start(const struct path_record *p);
/** path_changes_note_run() - the task with the key @task has run, or is @running. If its start was not seen, the
 * path counts as changed. */
void path_changes_note_run(struct path_record *p, uint64_t task, bool running);
/** path_changes_note_mount_point() - a task has a mount at @path in its container, which is copied. */
void path_changes_note_mount_point(struct path_record *p, const char *path);
/** path_changes_note_checksum() - use the result of @probe. @idle: no task has run since the probe began. */
void path_changes_note_checksum(struct path_record *p, const struct mount_probe *probe, bool idle);
/** path_changes_set_changed() - also for the other targets at which the service has the path. */
void path_changes_set_changed(struct path_record *p);

#endif
