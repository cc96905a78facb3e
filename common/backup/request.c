/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/request.h"

#include "common/json/table.h"

#define V Swarm__V1__BackupRequestVolume
#define R Swarm__V1__BackupRequest
#define B Swarm__V1__BackupResult
#define D Swarm__V1__SnapshotDamage
#define L Swarm__V1__SnapshotLastCopy
#define K Swarm__V1__SnapshotRetention
#define C Swarm__V1__SnapshotVerification
#define P Swarm__V1__BackupReport

static const struct codec_field damage_fields[] = {
    F(D, text, "Text", CODEC_STRING),
    F(D, needs_repair, "NeedsRepair", CODEC_BOOL),
    F(D, repair_error, "RepairError", CODEC_STRING),
    F_LIST(D, packs, "Packs", CODEC_STRINGS),
    F_LIST(D, items, "Items", CODEC_STRINGS),
    F_LIST(D, verify_items, "VerifyItems", CODEC_STRINGS),
    F(D, truncated, "Truncated", CODEC_BOOL),
};
static const struct codec damage_codec =
    CODEC("SnapshotDamage", swarm__v1__snapshot_damage__descriptor, damage_fields);

static const struct codec_field volume_fields[] = {
    F(V, name, "Name", CODEC_STRING),
    F(V, empty, "Empty", CODEC_BOOL),
    F_MSG(V, item, "Item", manifest_entry_codec),
    F(V, capture, "Capture", CODEC_STRING),
    F(V, directory, "Directory", CODEC_STRING),
    F(V, parent, "Parent", CODEC_STRING),
    F(V, required, "Required", CODEC_BOOL),
    F(V, no_links, "NoLinks", CODEC_BOOL),
    F(V, copies, "Copies", CODEC_STRING),
    F(V, target, "Target", CODEC_STRING),
    F(V, is_new, "IsNew", CODEC_BOOL),
    F(V, is_replicated, "IsReplicated", CODEC_BOOL),
};
static const struct codec volume_codec =
    CODEC("BackupRequestVolume", swarm__v1__backup_request_volume__descriptor, volume_fields);

static const struct codec_field request_fields[] = {
    F(R, operation, "Operation", CODEC_STRING),
    F(R, cluster_id, "ClusterID", CODEC_STRING),
    F(R, node_id, "NodeID", CODEC_STRING),
    F(R, keep, "Keep", CODEC_I64),
    F(R, timeout_ns, "Timeout", CODEC_I64),
    F(R, check_part, "CheckPart", CODEC_I64),
    F(R, keep_hourly, "KeepHourly", CODEC_U32),
    F(R, keep_daily, "KeepDaily", CODEC_U32),
    F(R, keep_weekly, "KeepWeekly", CODEC_U32),
    F(R, keep_monthly, "KeepMonthly", CODEC_U32),
    F(R, last_copies_since_ns, "LastCopiesSince", CODEC_I64),
    F_MSG(R, damage, "Damage", damage_codec),
    F(R, manual, "Manual", CODEC_BOOL),
    F(R, prune, "Prune", CODEC_BOOL),
    F(R, new_password, "NewPassword", CODEC_STRING),
    F_LIST(R, key_ids, "KeyIDs", CODEC_STRINGS),
    F(R, held, "Held", CODEC_BOOL),
    F(R, must_exist, "MustExist", CODEC_BOOL),
    F(R, id, "ID", CODEC_STRING),
    F(R, volume, "Volume", CODEC_STRING),
    F(R, force, "Force", CODEC_BOOL),
    F(R, restored_from, "RestoredFrom", CODEC_STRING),
    F_LIST(R, other_volumes, "OtherVolumes", CODEC_STRINGS),
    F(R, for_cluster, "ForCluster", CODEC_BOOL),
    F(R, file, "File", CODEC_STRING),
    F(R, recursive, "Recursive", CODEC_BOOL),
    F(R, with_files, "WithFiles", CODEC_BOOL),
    F_MSG(R, item, "Item", manifest_entry_codec),
    F(R, path, "Path", CODEC_STRING),
    F(R, restore, "Restore", CODEC_STRING),
    F(R, target, "Target", CODEC_STRING),
    F(R, discard, "Discard", CODEC_BOOL),
    F_MSGS(R, volumes, "Volumes", volume_codec),
    F(R, hostname, "Hostname", CODEC_STRING),
    F(R, directory, "Directory", CODEC_STRING),
    F_LIST(R, paths, "Paths", CODEC_STRINGS),
    F(R, stack, "Stack", CODEC_STRING),
    F(R, source, "Source", CODEC_STRING),
};
const struct codec backup_request_codec =
    CODEC("BackupRequest", swarm__v1__backup_request__descriptor, request_fields);

static const struct codec_field result_fields[] = {
    F(B, id, "ID", CODEC_STRING),
    F_MSG(B, manifest, "Manifest", manifest_codec),
    F(B, warning, "Warning", CODEC_STRING),
    F(B, maintenance_error, "MaintenanceError", CODEC_STRING),
    F(B, locked, "Locked", CODEC_BOOL),
};
const struct codec backup_result_codec =
    CODEC("BackupResult", swarm__v1__backup_result__descriptor, result_fields);

static const struct codec_field last_copy_fields[] = {
    F(L, name, "Name", CODEC_STRING),
    F(L, backup_id, "BackupID", CODEC_STRING),
    F(L, created_ns, "Created", CODEC_I64),
};
static const struct codec last_copy_codec =
    CODEC("SnapshotLastCopy", swarm__v1__snapshot_last_copy__descriptor, last_copy_fields);

static const struct codec_field retention_fields[] = {
    F(K, append_only, "AppendOnly", CODEC_BOOL),
    F_MSGS(K, last_copies, "LastCopies", last_copy_codec),
    F(K, more_last_copies, "MoreLastCopies", CODEC_U32),
};
static const struct codec retention_codec =
    CODEC("SnapshotRetention", swarm__v1__snapshot_retention__descriptor, retention_fields);

static const struct codec_field verification_fields[] = {
    F(C, backup_id, "BackupID", CODEC_STRING),
    F(C, result, "Result", CODEC_STRING),
    F_MSG(C, damage, "Damage", damage_codec),
    F_LIST(C, intact, "Intact", CODEC_STRINGS),
};
static const struct codec verification_codec = CODEC(
    "SnapshotVerification", swarm__v1__snapshot_verification__descriptor, verification_fields);

static const struct codec_field report_fields[] = {
    F_MSG(P, damage, "Damage", damage_codec),
    F_MSG(P, retention, "Retention", retention_codec),
    F_MSG(P, verification, "Verification", verification_codec),
};
const struct codec backup_report_codec =
    CODEC("BackupReport", swarm__v1__backup_report__descriptor, report_fields);

json_t *backup_request_json(const Swarm__V1__BackupRequest *request, json_t *key)
{
    json_t *object = sw_allocated(codec_write(&backup_request_codec, request));

    (void)json_object_set(object, "Key", key);
    return object;
}
