/* SPDX-License-Identifier: Apache-2.0
 * image.h - what the files of "image" share. */
#ifndef SWARM_CLI_CMD_IMAGE_IMAGE_H
#define SWARM_CLI_CMD_IMAGE_IMAGE_H

#include <stdio.h>

#include "cli/cmd/common.h"
#include "cli/spec/imageref.h"

/** image_rows() - append the "image ls" rows of @image, one per name. @full disables truncation. */
void image_rows(json_t *rows, const json_t *image, bool full);
[[nodiscard]] int image_run_ls(struct cli *cli, const struct args *args, struct sw_err *err);
/** image_ellipsis() - truncate @s to @max code points, ending in an ellipsis if it was longer.
 * Release with sw_free(). */
char *image_ellipsis(const char *s, size_t max);
[[nodiscard]] int image_run_search(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int image_run_history(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int image_run_load(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int image_run_import(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int image_run_save(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int image_run_pull(struct cli *cli, const struct args *args, struct sw_err *err);
/** image_platform_query() - if --platform is given, append it to @url as the parameter @key.
 * @needed: the API version in which the route got that parameter
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED if the daemon is older; as client_negotiate(). */
[[nodiscard]] int image_platform_query(struct cli *cli, const struct args *args, const char *key,
                                       const char *needed, struct sw_buf *url, struct sw_err *err);
/** image_default_platform() - --platform, or else $DOCKER_DEFAULT_PLATFORM, or "". Borrowed. */
const char *image_default_platform(const struct args *args);
/** image_pull() - pull @ref and print progress to @out. @platform: "" for the daemon's platform. */
[[nodiscard]] int image_pull(struct cli *cli, const struct imageref *ref, const char *platform,
                             FILE *out, bool quiet, struct sw_err *err);
/** image_push() - push the tag @name ("latest" by default) and print progress to @out. */
[[nodiscard]] int image_push(struct cli *cli, const char *name, FILE *out, bool quiet,
                             struct sw_err *err);
/** image_bad_name() - set Docker's error for a name that imageref_parse() rejected. */
[[nodiscard]] int image_bad_name(const char *name, struct sw_err *err);
[[nodiscard]] int image_run_push(struct cli *cli, const struct args *args, struct sw_err *err);

extern const struct option image_search_options[];

/* login.c - "login" and "logout": store and remove registry credentials. */
extern const struct option login_options[];
[[nodiscard]] int login_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int logout_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
