/* SPDX-License-Identifier: Apache-2.0
 * node_files.h - the hooks and the swarmd.conf of the nodes, which a manifest contains. Pure.
 *
 * They may hold credentials, so the contents leave swarm-snapshot only on request. */
#ifndef SWARM_COMMON_BACKUP_NODE_FILES_H
#define SWARM_COMMON_BACKUP_NODE_FILES_H

#include "common/backup/manifest.h"
#include "common/base/strs.h"

#define NODE_FILE_CONFIG    "swarmd.conf"
#define NODE_FILE_HOOKS     "hooks/" /* followed by the name of the hook */
#define NODE_FILE_MAX_BYTES ((size_t)64 << 10)
#define NODE_FILES_MAX      32 /* of one node */

/** node_files_add() - add a copy of @file, as that of one node. Equal files of several nodes are stored once.
 * Return: false if the file is invalid. If there is no room for its contents, it gets an error instead. */
bool node_files_add(Swarm__V1__Manifest *m, const Swarm__V1__ManifestFile *file,
                    const char *node_id, const char *hostname);
/** node_files_hide() - remove all contents from @m. */
void node_files_hide(Swarm__V1__Manifest *m);

/** node_file_has_node() - true if the node @node_id had @file. */
bool node_file_has_node(const Swarm__V1__ManifestFile *file, const char *node_id);
/** node_file_hook() - the name of the hook, borrowed; NULL if @file is none. */
const char *node_file_hook(const Swarm__V1__ManifestFile *file);
/** node_files_compare_options() - add the names of the options that two swarmd.conf do not set alike to the
 * sorted list @out. Either may be empty. */
void node_files_compare_options(ProtobufCBinaryData a, ProtobufCBinaryData b, struct sw_strs *out);

#endif
