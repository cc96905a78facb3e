/* SPDX-License-Identifier: Apache-2.0
 * restore_data.h - send the items of a backup to the new cluster. The data does not pass the client. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_RESTORE_DATA_H
#define SWARM_CLI_CMD_SNAPSHOT_RESTORE_DATA_H

#include "cli/cmd/command.h"
#include "common/backup/manifest.h"

struct restore_source {
    struct cli *cli;
    json_t *key;
    Swarm__V1__Manifest *manifest;
    const struct strv *skipped; /* names of volumes and images; borrowed */
};

/** restore_say() - print one line of progress, which may have text from the backup. */
void restore_say(FILE *to, const char *fmt, ...) __attribute__((format(printf, 2, 3)));
/** restore_read_manifest() - set s->manifest to that of the backup @id; "" for the newest.
 * Return: 0; SW_E_INVALID if a skipped name is not in it; the errors of snapshot_call(). */
[[nodiscard]] int restore_read_manifest(struct restore_source *s, const char *id,
                                        struct sw_err *err);
/** restore_send_item() - have the daemon post @item to @path of its own API. Return: as snapshot_call(). */
[[nodiscard]] int restore_send_item(const struct restore_source *s,
                                    const Swarm__V1__ManifestEntry *item, const char *path,
                                    struct sw_err *err);
/** restore_list_volumes() - the member Volumes for POST /restore/plan. Release with json_decref(). */
json_t *restore_list_volumes(const struct restore_source *s);
/** restore_send_data() - restore the images, and the volumes of @plan (GET /restore) that are not there yet.
 * Return: 0; the first error, with the name of its item. */
[[nodiscard]] int restore_send_data(const struct restore_source *s, const json_t *plan,
                                    struct sw_err *err);

/* node_files.c - the hooks and the swarmd.conf in a backup: put the hooks back, compare the options, print a file. */
/** restore_node_files() - for each former node of @plan (GET /restore), install its hooks on its replacement,
 * and name the options that differ there. @m has the files' contents. What fails is a warning. */
void restore_node_files(struct cli *cli, const Swarm__V1__Manifest *m, const json_t *plan);
/** snapshot_print_node_file() - write the file @reference, a NODE/NAME, of @manifest to standard output.
 * Return: 0; SW_E_NOT_FOUND; SW_E_INVALID. */
[[nodiscard]] int snapshot_print_node_file(const json_t *manifest, const char *reference,
                                           struct sw_err *err);

#endif
