/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/manifest.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/json/table.h"

#define E Swarm__V1__ManifestEntry
#define M Swarm__V1__Manifest

static const struct codec_field host_name_fields[] = {
    F(Swarm__V1__HostName, name, "Name", CODEC_STRING),
    F(Swarm__V1__HostName, service, "Service", CODEC_STRING),
    F(Swarm__V1__HostName, short_name, "ShortName", CODEC_STRING),
    F(Swarm__V1__HostName, slot, "Slot", CODEC_U64),
};
const struct codec host_name_codec =
    CODEC("HostName", swarm__v1__host_name__descriptor, host_name_fields);

static const struct codec_field entry_fields[] = {
    F(E, name, "Name", CODEC_STRING),
    F(E, hostname, "Hostname", CODEC_STRING),
    F(E, node_id, "NodeID", CODEC_STRING),
    F(E, driver, "Driver", CODEC_STRING),
    F_LIST(E, labels, "Labels", CODEC_LABELS),
    F_LIST(E, options, "Options", CODEC_LABELS),
    F(E, group, "Group", CODEC_STRING),
    F(E, captured_at, "CapturedAt", CODEC_STRING),
    F(E, pause_ms, "PauseMs", CODEC_I64),
    F(E, pause_limit_ms, "PauseLimitMs", CODEC_I64),
    F(E, live, "Live", CODEC_BOOL),
    F(E, way, "Way", CODEC_STRING),
    F(E, archive_checked, "ArchiveChecked", CODEC_BOOL),
    F(E, bytes, "Bytes", CODEC_I64),
    F(E, fingerprint, "Fingerprint", CODEC_STRING),
    F(E, copy_id, "CopyID", CODEC_STRING),
    F(E, copy_state, "CopyState", CODEC_STRING),
    F(E, copy_origin, "CopyOrigin", CODEC_STRING),
    F_MSGS(E, host_names, "ReplicaHostNames", host_name_codec),
    F(E, cause, "Cause", CODEC_STRING),
    F(E, reason, "Reason", CODEC_STRING),
    F(E, digest, "Digest", CODEC_STRING),
    F(E, reference, "Reference", CODEC_STRING),
    F_LIST(E, names, "Names", CODEC_STRINGS),
    F(E, image_id, "ImageID", CODEC_STRING),
    F(E, snapshot, "Snapshot", CODEC_STRING),
    F(E, file, "File", CODEC_STRING),
    F(E, size, "Size", CODEC_I64),
    F(E, sha256, "SHA256", CODEC_STRING),
    F(E, format, "Format", CODEC_STRING),
    F(E, files, "Files", CODEC_I64),
    F(E, boot_id, "BootID", CODEC_STRING),
    F(E, error, "Error", CODEC_STRING),
    F(E, expired, "Expired", CODEC_BOOL),
    F(E, damaged, "Damaged", CODEC_BOOL),
};
const struct codec manifest_entry_codec =
    CODEC("ManifestEntry", swarm__v1__manifest_entry__descriptor, entry_fields);

/* Users' scripts read these members of a saved volume, also when they are empty. */
static int write_volumes(const void *msg, json_t *object, const char *name)
{
    const M *m = msg;
    json_t *list = json_array();

    for (size_t i = 0; i < m->n_volumes; i++) {
        json_t *entry = codec_write(&manifest_entry_codec, m->volumes[i]);

        if (m->volumes[i]->snapshot[0] != '\0')
            (void)json_object_update_missing_new(
                entry, json_pack("{s:{},s:i,s:b,s:i,s:s}", "Labels", "PauseMs", 0, "Live", false,
                                 "Bytes", 0, "CopyState", ""));
        (void)json_array_append_new(list, entry);
    }
    return json_object_set_new(object, name, list);
}

static int read_nodes(void *msg, const json_t *value, struct sw_err *err)
{
    const size_t len = json_dumpb(value, NULL, 0, JSON_COMPACT);
    SW_CLEANUP(sw_free_ptr) char *nodes = sw_calloc(len + 1, 1);

    if (!json_is_array(value))
        return codec_type_error(value, NULL, "[]Node", err);
    (void)json_dumpb(value, nodes, len, JSON_COMPACT);
    return pb_set_string(&((M *)msg)->nodes, nodes);
}

static int write_nodes(const void *msg, json_t *object, const char *name)
{
    const char *nodes = ((const M *)msg)->nodes;

    return *nodes != '\0' ? json_object_set_new(object, name, json_loads(nodes, 0, NULL)) : 0;
}

static const struct codec_field node_file_fields[] = {
    F(Swarm__V1__ManifestFile, name, "Name", CODEC_STRING),
    F_LIST(Swarm__V1__ManifestFile, nodes, "Nodes", CODEC_LABELS),
    F(Swarm__V1__ManifestFile, content, "Content", CODEC_BASE64),
    F(Swarm__V1__ManifestFile, error, "Error", CODEC_STRING),
};
const struct codec node_file_codec =
    CODEC("ManifestFile", swarm__v1__manifest_file__descriptor, node_file_fields);

static const struct codec_field manifest_fields[] = {
    F(M, version, "Version", CODEC_I64),
    F_ALWAYS(M, cluster_id, "ClusterID", CODEC_STRING),
    F_ALWAYS(M, node_id, "NodeID", CODEC_STRING),
    F(M, created_at, "CreatedAt", CODEC_STRING),
    F(M, manual, "Manual", CODEC_BOOL),
    F(M, reduced, "Reduced", CODEC_BOOL),
    F_ALWAYS(M, complete, "Complete", CODEC_BOOL),
    F_MSG(M, state, "State", manifest_entry_codec),
    { .json = "Volumes",
      .kind = CODEC_MSGS,
      .flags = CODEC_READ_ONLY,
      .offset = offsetof(M, volumes),
      .n_offset = offsetof(M, n_volumes),
      .sub = &manifest_entry_codec },
    { .json = "Volumes", .kind = CODEC_CUSTOM, .flags = CODEC_WRITE_ONLY, .write = write_volumes },
    F_LIST_ALWAYS(M, images, "Images", CODEC_MSGS, &manifest_entry_codec),
    F_LIST_ALWAYS(M, excluded, "Excluded", CODEC_MSGS, &manifest_entry_codec),
    F_LIST_ALWAYS(M, warnings, "Warnings", CODEC_STRINGS, NULL),
    F_MSGS(M, node_files, "NodeFiles", node_file_codec),
    F_CUSTOM("Nodes", read_nodes, write_nodes),
    F(M, restored_from, "RestoredFrom", CODEC_STRING),
    F(M, id, "ID", CODEC_STRING),
    F_LIST(M, doubts, "Doubts", CODEC_STRINGS),
    F_LIST(M, notes, "Notes", CODEC_STRINGS),
};
const struct codec manifest_codec =
    CODEC("Manifest", swarm__v1__manifest__descriptor, manifest_fields);

int64_t manifest_time_ns(const char *text)
{
    int64_t ns;

    return sw_rfc3339_parse(text, &ns) && ns > 0 ? ns : 0;
}

bool manifest_is_id(const char *s)
{
    return strspn(s, "0123456789abcdef") == 64 && s[64] == '\0';
}

bool manifest_has_item(const Swarm__V1__ManifestEntry *entry)
{
    return entry != NULL && manifest_is_id(entry->snapshot) && manifest_is_id(entry->sha256) &&
           entry->file[0] == '/' && entry->size > 0 &&
           (entry->format[0] == '\0' || manifest_has_files(entry));
}

bool manifest_has_files(const Swarm__V1__ManifestEntry *entry)
{
    return entry != NULL && strcmp(entry->format, MANIFEST_FORMAT_FILES) == 0;
}

int64_t manifest_restore_bytes(const Swarm__V1__ManifestEntry *item)
{
    if (manifest_has_files(item)) /* restic fills the holes at first */
        return SW_MAX(item->bytes, item->size);
    /* A program's own archive may hold much less than the volume did. */
    return item->bytes > 0 && strcmp(item->way, "archive") != 0 ? item->bytes : item->size;
}

bool manifest_is_home(const Swarm__V1__ManifestEntry *entry)
{
    return strcmp(entry->copy_state, "current") == 0 || strcmp(entry->copy_state, "dangling") == 0;
}

bool manifest_has_unchecked_archive(const Swarm__V1__ManifestEntry *entry)
{
    /* An entry with a fingerprint has the files of an earlier backup, which were unchanged. */
    return manifest_has_item(entry) && strcmp(entry->way, "archive") == 0 &&
           entry->fingerprint[0] == '\0' && !entry->archive_checked;
}

void manifest_copy_item(Swarm__V1__ManifestEntry *to, const Swarm__V1__ManifestEntry *from)
{
    pb_set_string(&to->snapshot, from->snapshot);
    pb_set_string(&to->file, from->file);
    pb_set_string(&to->sha256, from->sha256);
    pb_set_string(&to->format, from->format);
    pb_set_string(&to->boot_id, from->boot_id);
    to->size = from->size;
    to->files = from->files;
}

Swarm__V1__ManifestEntry *manifest_entry_at(const Swarm__V1__Manifest *m, size_t i)
{
    if (m == NULL)
        return NULL;
    if (m->state != NULL && i-- == 0)
        return m->state;
    if (i < m->n_volumes)
        return m->volumes[i];
    return i - m->n_volumes < m->n_images ? m->images[i - m->n_volumes] : NULL;
}

char *manifest_entry_name(const Swarm__V1__ManifestEntry *entry)
{
    if (entry->name[0] != '\0')
        return sw_asprintf("volume %s/%s", entry->hostname, entry->name);
    if (entry->digest[0] != '\0' || entry->n_names > 0)
        return sw_asprintf("image %s", entry->n_names > 0 ? entry->names[0] : entry->digest);
    return sw_strdup("cluster state");
}

static bool was_never_saved(const Swarm__V1__ManifestEntry *entry)
{
    return entry->snapshot[0] == '\0' && entry->error[0] != '\0';
}

static bool is_valid(const Swarm__V1__Manifest *m)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *v = m->volumes[i];

        if (v->name[0] == '\0' || !(was_never_saved(v) || manifest_has_item(v)))
            return false;
    }
    for (size_t i = 0; i < m->n_images; i++) {
        const Swarm__V1__ManifestEntry *image = m->images[i];

        if (was_never_saved(image) ? image->digest[0] == '\0' && image->reference[0] == '\0'
                                   : image->digest[0] == '\0' || !manifest_has_item(image))
            return false;
    }
    return m->version >= 1 && manifest_time_ns(m->created_at) != 0 && manifest_has_item(m->state);
}

int manifest_decode(const void *text, size_t len, Swarm__V1__Manifest **out, struct sw_err *err)
{
    json_auto_t *j = len <= MANIFEST_MAX_BYTES ? json_loadb(text, len, 0, NULL) : NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *m = NULL;

    if (sw_json_int(j, "Version") > MANIFEST_VERSION_FILES)
        return sw_err_set(err, SW_E_UNSUPPORTED, "the backup was made by a newer version of swarm");
    if (!json_is_array(json_object_get(j, "Volumes")) ||
        !json_is_array(json_object_get(j, "Images")) ||
        codec_decode(&manifest_codec, j, &m, err) < 0 || !is_valid(m))
        return sw_err_set(err, SW_E_CORRUPT, "the manifest is malformed");
    *out = sw_steal(m);
    return 0;
}
