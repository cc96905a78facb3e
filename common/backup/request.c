/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/request.h"

#include "common/json/table.h"

#define V Swarm__V1__BackupRequestVolume
#define R Swarm__V1__BackupRequest
#define B Swarm__V1__BackupResult

static const struct codec_field volume_fields[] = {
    F(V, name, "Name", CODEC_STRING),
    F(V, empty, "Empty", CODEC_BOOL),
    F_MSG(V, item, "Item", manifest_entry_codec),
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
    F(R, held, "Held", CODEC_BOOL),
    F(R, id, "ID", CODEC_STRING),
    F(R, volume, "Volume", CODEC_STRING),
    F(R, force, "Force", CODEC_BOOL),
    F(R, restored_from, "RestoredFrom", CODEC_STRING),
    F_LIST(R, other_volumes, "OtherVolumes", CODEC_STRINGS),
    F(R, for_cluster, "ForCluster", CODEC_BOOL),
    F(R, file, "File", CODEC_STRING),
    F(R, recursive, "Recursive", CODEC_BOOL),
    F_MSG(R, item, "Item", manifest_entry_codec),
    F(R, path, "Path", CODEC_STRING),
    F(R, restore, "Restore", CODEC_STRING),
    F(R, target, "Target", CODEC_STRING),
    F_MSGS(R, volumes, "Volumes", volume_codec),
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

json_t *backup_request_json(const Swarm__V1__BackupRequest *request, json_t *key)
{
    json_t *object = sw_allocated(codec_write(&backup_request_codec, request));

    (void)json_object_set(object, "Key", key);
    return object;
}
