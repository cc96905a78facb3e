/* SPDX-License-Identifier: Apache-2.0
 * manifest.h - the manifest, a JSON document that lists the contents of one backup.
 *
 * An *item* refers to the data of the cluster state, a volume or an image by the members Snapshot, File,
 * Size and SHA256. File is an archive, or with the Format "files" a directory. Several items may be in one
 * restic snapshot. The manifest is stored last, so only
 * what a manifest names is part of a backup. An entry with an Error has the item of an earlier backup,
 * or none. backup.proto has the types; unknown members are ignored. */
#ifndef SWARM_COMMON_BACKUP_MANIFEST_H
#define SWARM_COMMON_BACKUP_MANIFEST_H

#include "common/json/codec.h"
#include "proto/pb.h"
#include "swarm/v1/backup.pb-c.h"

#define MANIFEST_VERSION 1
/* A manifest has this version only if it has an item of files. Earlier releases then neither restore
 * from it nor remove any data. */
#define MANIFEST_VERSION_FILES 2
#define MANIFEST_FORMAT_FILES  "files"
#define MANIFEST_FILE          "manifest.json"
#define MANIFEST_MAX_BYTES     ((size_t)6 << 20) /* it must fit in one RPC message */
#define MANIFEST_ID_CHARS      8 /* a backup's ID is the short ID of its manifest's snapshot */

/* For codec_decode() and codec_write(). They check types only. */
extern const struct codec manifest_codec;
extern const struct codec node_file_codec;
extern const struct codec host_name_codec;
extern const struct codec manifest_entry_codec; /* reads any entry, and omits its empty members */

/** manifest_decode() - decode and validate a stored manifest. @out: returned, release with pb_free().
 * Return: 0; SW_E_CORRUPT; SW_E_UNSUPPORTED for a later version. */
[[nodiscard]] int manifest_decode(const void *text, size_t len, Swarm__V1__Manifest **out,
                                  struct sw_err *err);

/** manifest_time_ns() - an RFC 3339 time in nanoseconds since 1970; 0 if @text is none. */
int64_t manifest_time_ns(const char *text);
/** manifest_is_id() - true if @s is a full restic ID or a SHA-256 digest: 64 hexadecimal digits. */
bool manifest_is_id(const char *s);
/** manifest_has_item() - true if @entry has a well-formed item. @entry may be NULL. */
bool manifest_has_item(const Swarm__V1__ManifestEntry *entry);
/** manifest_has_files() - true if the item of @entry, which may be NULL, is a directory. */
bool manifest_has_files(const Swarm__V1__ManifestEntry *entry);
/** manifest_is_home() - true if tasks ran with the volume @entry, or would after a new deploy of a removed service. */
bool manifest_is_home(const Swarm__V1__ManifestEntry *entry);
/** manifest_has_unchecked_archive() - true for the output of swarm.backup.archive, if its node did not check which
 * directory it is of. */
bool manifest_has_unchecked_archive(const Swarm__V1__ManifestEntry *entry);
/** manifest_restore_bytes() - the disk space that a restore of the volume in @item needs. */
int64_t manifest_restore_bytes(const Swarm__V1__ManifestEntry *item);
/** manifest_copy_item() - make @to refer to the data of @from. */
void manifest_copy_item(Swarm__V1__ManifestEntry *to, const Swarm__V1__ManifestEntry *from);
/** manifest_entry_at() - count through the state, the volumes and the images. @m may be NULL.
 * Return: borrowed; NULL after the last. */
Swarm__V1__ManifestEntry *manifest_entry_at(const Swarm__V1__Manifest *m, size_t i);
/** manifest_entry_name() - "cluster state", "volume NODE/NAME" or "image NAME". Release with sw_free(). */
char *manifest_entry_name(const Swarm__V1__ManifestEntry *entry);

#endif
