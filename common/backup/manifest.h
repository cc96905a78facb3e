/* SPDX-License-Identifier: Apache-2.0
 * manifest.h - the manifest, a JSON document that lists the contents of one backup.
 *
 * Each stream (the cluster state, a volume, an image) is one restic snapshot with one file. An *item*
 * refers to it by the members Snapshot, File, Size and SHA256. The manifest is stored last, so only
 * what a manifest names is part of a backup. An entry with an Error has the item of an earlier backup,
 * or none. deploy/docs/reference/backups.md lists all members; unknown ones are ignored. */
#ifndef SWARM_COMMON_BACKUP_MANIFEST_H
#define SWARM_COMMON_BACKUP_MANIFEST_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

#define MANIFEST_VERSION   1
#define MANIFEST_FILE      "manifest.json"
#define MANIFEST_MAX_BYTES ((size_t)6 << 20) /* it must fit in one RPC message */
#define MANIFEST_ID_CHARS  8 /* a backup's ID is the short ID of its manifest's snapshot */

/** manifest_decode() - decode and validate. @out: returned, release with json_decref().
 * Return: 0; SW_E_CORRUPT; SW_E_UNSUPPORTED for a later version. */
int manifest_decode(const void *text, size_t len, json_t **out, struct sw_err *err);
/** manifest_time_ns() - an RFC 3339 member, in nanoseconds since 1970; 0 if there is none. */
int64_t manifest_time_ns(const json_t *object, const char *member);
/** manifest_is_id() - true if @s is a full restic ID or a SHA-256 digest: 64 hexadecimal digits. */
bool manifest_is_id(const char *s);
/** manifest_has_item() - true if @entry has a well-formed item. @entry may be NULL. */
bool manifest_has_item(const json_t *entry);
/** manifest_entries() - the state, the volumes and the images in one array. Release with
 * json_decref(). */
json_t *manifest_entries(const json_t *manifest);
/** manifest_entry_name() - "cluster state", "volume NODE/NAME" or "image NAME". Release with sw_free(). */
char *manifest_entry_name(const json_t *entry);

#endif
