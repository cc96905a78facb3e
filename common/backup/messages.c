/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/messages.h"

#include <string.h>

#include "common/backup/manifest.h"
#include "common/json/table.h"

Swarm__V1__ManifestEntry *backup_add_entry(size_t *n, Swarm__V1__ManifestEntry ***list,
                                           const char *name)
{
    Swarm__V1__ManifestEntry *entry = pb_new(&swarm__v1__manifest_entry__descriptor);

    pb_set_string(&entry->name, name);
    pb_add(n, list, entry);
    return entry;
}

/* ---- the plan ---- */

/* A group is an array of names, not an object. */
static int read_groups(void *msg, const json_t *value, struct sw_err *err)
{
    Swarm__V1__CapturePlan *plan = msg;

    plan->has_groups = json_is_array(value);
    for (size_t i = 0; i < json_array_size(value); i++) {
        Swarm__V1__CaptureGroup *group = pb_new(&swarm__v1__capture_group__descriptor);
        const json_t *name;

        pb_add(&plan->n_groups, &plan->groups, group);
        while ((name = json_array_get(json_array_get(value, i), group->n_names)) != NULL) {
            if (!json_is_string(name))
                return codec_type_error(name, NULL, "string", err);
            pb_add(&group->n_names, &group->names, sw_strdup(json_string_value(name)));
        }
    }
    return 0;
}

static int write_groups(const void *msg, json_t *object, const char *name)
{
    const Swarm__V1__CapturePlan *plan = msg;
    json_t *list = json_array();

    for (size_t i = 0; i < plan->n_groups; i++)
        (void)json_array_append_new(
            list, codec_strings(plan->groups[i]->n_names, plan->groups[i]->names));
    return json_object_set_new(object, name, list);
}

static const struct codec_field excluded_fields[] = {
    F_ALWAYS(Swarm__V1__ManifestEntry, name, "Name", CODEC_STRING),
    F_ALWAYS(Swarm__V1__ManifestEntry, cause, "Cause", CODEC_STRING),
    F_ALWAYS(Swarm__V1__ManifestEntry, reason, "Reason", CODEC_STRING),
};
static const struct codec excluded_codec =
    CODEC("ManifestEntry", swarm__v1__manifest_entry__descriptor, excluded_fields);

static const struct codec_field way_fields[] = {
    F_ALWAYS(Swarm__V1__CaptureWay, name, "Name", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CaptureWay, way, "Way", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CaptureWay, reason, "Reason", CODEC_STRING),
    F(Swarm__V1__CaptureWay, warning, "Warning", CODEC_STRING),
};
static const struct codec way_codec =
    CODEC("CaptureWay", swarm__v1__capture_way__descriptor, way_fields);

static const struct codec_field capture_plan_fields[] = {
    F_CUSTOM("Groups", read_groups, write_groups),
    F_LIST_ALWAYS(Swarm__V1__CapturePlan, excluded, "Excluded", CODEC_MSGS, &excluded_codec),
    F_LIST_IF(Swarm__V1__CapturePlan, paths, "Paths", CODEC_LABELS, NULL, has_paths),
    F_LIST_IF(Swarm__V1__CapturePlan, ways, "Ways", CODEC_MSGS, &way_codec, has_ways),
    F_LIST(Swarm__V1__CapturePlan, unwritten, "Unwritten", CODEC_STRINGS),
};
const struct codec capture_plan_codec =
    CODEC("CapturePlan", swarm__v1__capture_plan__descriptor, capture_plan_fields);

void capture_plan_exclude(Swarm__V1__CapturePlan *plan, const char *name, const char *cause,
                          const char *reason)
{
    Swarm__V1__ManifestEntry *entry = backup_add_entry(&plan->n_excluded, &plan->excluded, name);

    pb_set_string(&entry->cause, cause);
    pb_set_string(&entry->reason, reason);
}

void capture_group_remove(Swarm__V1__CaptureGroup *group, size_t i)
{
    sw_free(group->names[i]);
    memmove(group->names + i, group->names + i + 1, (--group->n_names - i) * sizeof(char *));
}

/* ---- captures ---- */

static const struct codec_field wanted_fields[] = {
    F_ALWAYS(Swarm__V1__ManifestEntry, name, "Name", CODEC_STRING),
    F_ALWAYS(Swarm__V1__ManifestEntry, fingerprint, "Fingerprint", CODEC_STRING),
};
static const struct codec wanted_codec =
    CODEC("ManifestEntry", swarm__v1__manifest_entry__descriptor, wanted_fields);

static const struct codec_field capture_request_fields[] = {
    F_LIST_ALWAYS(Swarm__V1__CaptureRequest, volumes, "Volumes", CODEC_MSGS, &wanted_codec),
    F_ALWAYS(Swarm__V1__CaptureRequest, confirm, "Confirm", CODEC_BOOL),
    F_ALWAYS(Swarm__V1__CaptureRequest, batch, "Batch", CODEC_STRING),
};
const struct codec capture_request_codec =
    CODEC("CaptureRequest", swarm__v1__capture_request__descriptor, capture_request_fields);

static const struct codec_field captured_fields[] = {
    F_ALWAYS(Swarm__V1__CapturedVolume, name, "Name", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CapturedVolume, driver, "Driver", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CapturedVolume, live, "Live", CODEC_BOOL),
    F_LIST_ALWAYS(Swarm__V1__CapturedVolume, labels, "Labels", CODEC_LABELS, NULL),
    F_ALWAYS(Swarm__V1__CapturedVolume, unchanged, "Unchanged", CODEC_BOOL),
    F_ALWAYS(Swarm__V1__CapturedVolume, fingerprint, "Fingerprint", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CapturedVolume, bytes, "Bytes", CODEC_I64),
    F_ALWAYS(Swarm__V1__CapturedVolume, way, "Way", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CapturedVolume, reason, "Reason", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CapturedVolume, keep, "Keep", CODEC_BOOL),
    F_ALWAYS(Swarm__V1__CapturedVolume, force, "Force", CODEC_BOOL),
    F_ALWAYS(Swarm__V1__CapturedVolume, may_freeze, "MayFreeze", CODEC_BOOL),
    F(Swarm__V1__CapturedVolume, boot_id, "BootID", CODEC_STRING),
    F(Swarm__V1__CapturedVolume, directory, "Directory", CODEC_STRING),
    F(Swarm__V1__CapturedVolume, archive_checked, "ArchiveChecked", CODEC_BOOL),
};
static const struct codec captured_codec =
    CODEC("CapturedVolume", swarm__v1__captured_volume__descriptor, captured_fields);

static const struct codec_field capture_fields[] = {
    F(Swarm__V1__Capture, stage, "Stage", CODEC_STRING),
    F(Swarm__V1__Capture, error, "Error", CODEC_STRING),
    F(Swarm__V1__Capture, busy, "Busy", CODEC_BOOL),
    F_IF(Swarm__V1__Capture, id, "ID", CODEC_STRING, has_result),
    F_IF(Swarm__V1__Capture, attempt, "Attempt", CODEC_I64, has_result),
    F_IF(Swarm__V1__Capture, time_ns, "TimeNs", CODEC_I64, has_result),
    F_IF(Swarm__V1__Capture, pause_ms, "PauseMs", CODEC_I64, has_result),
    F(Swarm__V1__Capture, pause_limit_ms, "PauseLimitMs", CODEC_I64),
    F_IF(Swarm__V1__Capture, confirm, "Confirm", CODEC_BOOL, has_result),
    F_IF(Swarm__V1__Capture, paused, "Paused", CODEC_BOOL, has_result),
    F_LIST_IF(Swarm__V1__Capture, warnings, "Warnings", CODEC_STRINGS, NULL, has_result),
    F_LIST_IF(Swarm__V1__Capture, volumes, "Volumes", CODEC_MSGS, &captured_codec, has_result),
};
const struct codec capture_codec = CODEC("Capture", swarm__v1__capture__descriptor, capture_fields);

const Swarm__V1__CapturedVolume *capture_volume(const Swarm__V1__Capture *capture, const char *name)
{
    static const Swarm__V1__CapturedVolume none = SWARM__V1__CAPTURED_VOLUME__INIT;

    for (size_t i = 0; i < capture->n_volumes; i++) {
        if (strcmp(capture->volumes[i]->name, name) == 0)
            return capture->volumes[i];
    }
    return &none;
}

/* ---- restores ---- */

static const struct codec_field size_fields[] = {
    F_ALWAYS(Swarm__V1__ManifestEntry, name, "Name", CODEC_STRING),
    F_ALWAYS(Swarm__V1__ManifestEntry, bytes, "Bytes", CODEC_I64),
};
static const struct codec size_codec =
    CODEC("ManifestEntry", swarm__v1__manifest_entry__descriptor, size_fields);

static const struct codec_field room_request_fields[] = {
    F_LIST_ALWAYS(Swarm__V1__RoomRequest, volumes, "Volumes", CODEC_MSGS, &size_codec),
    F_IF(Swarm__V1__RoomRequest, discard, "Discard", CODEC_BOOL, has_discard),
};
const struct codec room_request_codec =
    CODEC("RoomRequest", swarm__v1__room_request__descriptor, room_request_fields);

static const struct codec_field room_reply_fields[] = {
    F_ALWAYS(Swarm__V1__RoomReply, enough, "Enough", CODEC_BOOL),
    F(Swarm__V1__RoomReply, reason, "Reason", CODEC_STRING),
    F_ALWAYS(Swarm__V1__RoomReply, discarded, "Discarded", CODEC_STRING),
};
const struct codec room_reply_codec =
    CODEC("RoomReply", swarm__v1__room_reply__descriptor, room_reply_fields);

static const struct codec_field to_commit_fields[] = {
    F_ALWAYS(Swarm__V1__RestoreCommitVolume, name, "Name", CODEC_STRING),
    F_IF(Swarm__V1__RestoreCommitVolume, empty, "Empty", CODEC_BOOL, has_selection),
    F_IF(Swarm__V1__RestoreCommitVolume, path, "Path", CODEC_STRING, has_selection),
    F_LIST_IF(Swarm__V1__RestoreCommitVolume, labels, "Labels", CODEC_LABELS, NULL, has_labels),
};
static const struct codec to_commit_codec =
    CODEC("RestoreCommitVolume", swarm__v1__restore_commit_volume__descriptor, to_commit_fields);

static const struct codec_field restore_commit_fields[] = {
    F_LIST_ALWAYS(Swarm__V1__RestoreCommit, volumes, "Volumes", CODEC_MSGS, &to_commit_codec),
};
const struct codec restore_commit_codec =
    CODEC("RestoreCommit", swarm__v1__restore_commit__descriptor, restore_commit_fields);

static const struct codec_field committed_fields[] = {
    F_ALWAYS(Swarm__V1__CommittedVolume, name, "Name", CODEC_STRING),
    F_ALWAYS(Swarm__V1__CommittedVolume, kept, "Kept", CODEC_STRING),
};
static const struct codec committed_codec =
    CODEC("CommittedVolume", swarm__v1__committed_volume__descriptor, committed_fields);

static const struct codec_field restore_reply_fields[] = {
    F_LIST_ALWAYS(Swarm__V1__RestoreReply, committed, "Committed", CODEC_MSGS, &committed_codec),
    F_IF(Swarm__V1__RestoreReply, staged, "Staged", CODEC_BOOL, has_staged),
};
const struct codec restore_reply_codec =
    CODEC("RestoreReply", swarm__v1__restore_reply__descriptor, restore_reply_fields);

static const struct codec_field bind_install_fields[] = {
    F_ALWAYS(Swarm__V1__BindInstall, path, "Path", CODEC_STRING),
    F_LIST(Swarm__V1__BindInstall, exclude, "Exclude", CODEC_STRINGS),
};
const struct codec bind_install_codec =
    CODEC("BindInstall", swarm__v1__bind_install__descriptor, bind_install_fields);

Swarm__V1__RestoreCommitVolume *restore_commit_add(Swarm__V1__RestoreCommit *commit,
                                                   const char *name,
                                                   const Swarm__V1__ManifestEntry *item)
{
    Swarm__V1__RestoreCommitVolume *v = pb_new(&swarm__v1__restore_commit_volume__descriptor);

    pb_set_string(&v->name, name);
    v->has_labels = item != NULL;
    for (size_t i = 0; item != NULL && i < item->n_labels; i++)
        pb_add(&v->n_labels, &v->labels, pb_clone(item->labels[i]));
    pb_add(&commit->n_volumes, &commit->volumes, v);
    return v;
}

const Swarm__V1__CommittedVolume *restore_reply_find(const Swarm__V1__RestoreReply *reply,
                                                     const char *name)
{
    for (size_t i = 0; reply != NULL && i < reply->n_committed; i++) {
        if (strcmp(reply->committed[i]->name, name) == 0)
            return reply->committed[i];
    }
    return NULL;
}

/* ---- what the leader knows ---- */

static const struct codec_field known_volume_fields[] = {
    F(Swarm__V1__ManifestEntry, driver, "Driver", CODEC_STRING),
    F_ALWAYS(Swarm__V1__ManifestEntry, copy_state, "CopyState", CODEC_STRING),
    F(Swarm__V1__ManifestEntry, copy_id, "CopyID", CODEC_STRING),
    F(Swarm__V1__ManifestEntry, copy_origin, "CopyOrigin", CODEC_STRING),
    F_MSGS(Swarm__V1__ManifestEntry, host_names, "ReplicaHostNames", host_name_codec),
    F(Swarm__V1__ManifestEntry, name, "Name", CODEC_STRING),
    F(Swarm__V1__ManifestEntry, hostname, "Hostname", CODEC_STRING),
};
const struct codec known_volume_codec =
    CODEC("ManifestEntry", swarm__v1__manifest_entry__descriptor, known_volume_fields);

static const struct codec_field backup_image_fields[] = {
    F(Swarm__V1__BackupImage, digest, "Digest", CODEC_STRING),
    F_ALWAYS(Swarm__V1__BackupImage, reference, "Reference", CODEC_STRING),
    F_LIST_IF(Swarm__V1__BackupImage, names, "Names", CODEC_STRINGS, NULL, has_names),
    F_IF(Swarm__V1__BackupImage, local, "Local", CODEC_BOOL, has_local),
    F_IF(Swarm__V1__BackupImage, expected, "Expected", CODEC_BOOL, has_local),
    F_IF(Swarm__V1__BackupImage, pulled, "Pulled", CODEC_BOOL, has_pulled),
    F_IF(Swarm__V1__BackupImage, required, "Required", CODEC_BOOL, has_names),
};
const struct codec backup_image_codec =
    CODEC("BackupImage", swarm__v1__backup_image__descriptor, backup_image_fields);

static const struct codec_field fetched_image_fields[] = {
    F(Swarm__V1__FetchedImage, id, "ID", CODEC_STRING),
    F_ALWAYS(Swarm__V1__FetchedImage, in_registry, "InRegistry", CODEC_BOOL),
};
const struct codec fetched_image_codec =
    CODEC("FetchedImage", swarm__v1__fetched_image__descriptor, fetched_image_fields);
