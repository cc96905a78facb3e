/* SPDX-License-Identifier: Apache-2.0
 * image.h - what the files of "image" share. */
#ifndef SWARM_CLI_CMD_IMAGE_IMAGE_H
#define SWARM_CLI_CMD_IMAGE_IMAGE_H

#include <stdio.h>

#include "cli/cmd/common.h"
#include "cli/spec/imageref.h"

/** image_rows() - append what "image ls" shows: a row for each name. @full: nothing is shortened */
void image_rows(json_t *rows, const json_t *image, bool full);
int image_run_ls(struct cli *cli, const struct args *args, struct sw_err *err);
/** image_ellipsis() - at most @max code points of @s, the last an ellipsis if there are more. Returned. */
char *image_ellipsis(const char *s, size_t max);
int image_run_search(struct cli *cli, const struct args *args, struct sw_err *err);
int image_run_history(struct cli *cli, const struct args *args, struct sw_err *err);
int image_run_load(struct cli *cli, const struct args *args, struct sw_err *err);
int image_run_import(struct cli *cli, const struct args *args, struct sw_err *err);
int image_run_save(struct cli *cli, const struct args *args, struct sw_err *err);
int image_run_pull(struct cli *cli, const struct args *args, struct sw_err *err);
/** image_pull() - @platform: "" for the daemon's own. Progress goes to @out. */
int image_pull(struct cli *cli, const struct imageref *ref, const char *platform, FILE *out,
               bool quiet, struct sw_err *err);
/** image_push() - the one tag of @name, "latest" without one. Progress goes to @out. */
int image_push(struct cli *cli, const char *name, FILE *out, bool quiet, struct sw_err *err);
/** image_bad_name() - what docker says to a name that imageref_parse() refused. */
int image_bad_name(const char *name, struct sw_err *err);
int image_run_push(struct cli *cli, const struct args *args, struct sw_err *err);

/* Rows used both below "image" and at the top: image ls / images, image rm / rmi ... */
extern const struct option image_ls_options[];
extern const struct option image_rm_options[];
extern const struct option image_load_options[];
extern const struct option image_import_options[];
extern const struct option image_save_options[];
extern const struct option image_pull_options[];
extern const struct option image_push_options[];
extern const struct option image_history_options[];
extern const struct option image_search_options[];
int image_run_rm(struct cli *cli, const struct args *args, struct sw_err *err);
int image_run_tag(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
