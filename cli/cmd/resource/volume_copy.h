/* SPDX-License-Identifier: Apache-2.0
 * volume_copy.h - the commands for one copy of a volume, which is written NODE/NAME. They need a
 * manager. Each function returns 0, or < 0 with @err. */
#ifndef SWARM_CLI_CMD_RESOURCE_VOLUME_COPY_H
#define SWARM_CLI_CMD_RESOURCE_VOLUME_COPY_H

#include "cli/cmd/common.h"

/** volume_copies_get() - the copies of the volume @name, or of all volumes if it is NULL.
 * @out: returned, json_decref(). */
[[nodiscard]] int volume_copies_get(struct cli *cli, const char *name, json_t **out,
                                    struct sw_err *err);

/** volume_copy_remove() - "volume rm" for the copy @ref. */
[[nodiscard]] int volume_copy_remove(struct cli *cli, const char *ref, bool force,
                                     struct sw_err *err);
/** volume_copy_delete() - likewise, without output. */
[[nodiscard]] int volume_copy_delete(struct cli *cli, const char *ref, bool force,
                                     struct sw_err *err);
/** volume_copy_inspect() - an inspect_get for the copy @ref. Its state is in the member "Status". */
[[nodiscard]] int volume_copy_inspect(struct cli *cli, const char *ref, struct sw_buf *raw,
                                      struct sw_err *err);

/** volume_use_run() - "volume use". */
[[nodiscard]] int volume_use_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_use_check() - fail if "volume use" is not available for @ref, before a long import. */
[[nodiscard]] int volume_use_check(struct cli *cli, const char *ref, struct sw_err *err);
/** volume_import_locate() - ask a manager where to import @ref, and whether that is allowed. @args: of "volume
 * import". @out: returned; the response of GET /nodes/volumes/locate. */
[[nodiscard]] int volume_import_locate(struct cli *cli, const char *ref, const struct args *args,
                                       json_t **out, struct sw_err *err);
/** volume_await_import() - wait a while for the node's report of an import, so that the next command finds the volume.
 * @before: the result of volume_import_locate() before it. */
void volume_await_import(struct cli *cli, const json_t *before);
/** volume_await_report() - like volume_await_import(), but it waits longer, and fails without the report. */
[[nodiscard]] int volume_await_report(struct cli *cli, const json_t *before, struct sw_err *err);
/** volume_use_imported() - "volume use", as soon as the node has reported the import. @before: the result of
 * volume_import_locate() before it. An error says that the import itself has succeeded. */
[[nodiscard]] int volume_use_imported(struct cli *cli, const struct args *args,
                                      const json_t *before, struct sw_err *err);

#endif
