/* SPDX-License-Identifier: Apache-2.0
 * build_inputs.h - which files of this machine and which images a build would use, without running it. The calls block.
 *
 * The ONBUILD triggers and the variables of base images are not known here. */
#ifndef SWARM_CLI_PROJECT_BUILD_INPUTS_H
#define SWARM_CLI_PROJECT_BUILD_INPUTS_H

#include "cli/base/js.h"
#include "common/rules/ignore.h"

#define BUILD_IMAGE_SCHEME "docker-image://" /* of an additional context */

struct build_context {
    const json_t *build; /* the section of the Compose model */
    const char *name;    /* of an additional context; "" for the main one */
    const char *dir;     /* absolute */
};

/** build_context_image() - the image that the @value of an additional context names; "" if none. Borrowed. */
const char *build_context_image(const char *value);
/** build_context_ignore_file() - the path of the .dockerignore that applies. Release with sw_free(). */
char *build_context_ignore_file(const struct build_context *c);
/** build_context_rules() - read that file. @out: must point to NULL, and stays so if the file cannot be read;
 * release with sw_ignore_free(). Return: 0; as sw_ignore_parse(). */
[[nodiscard]] int build_context_rules(const struct build_context *c, struct sw_ignore **out,
                                      struct sw_err *err);
/** build_context_select() - insert into @out up to 100 of the absolute @paths that COPY or ADD takes from @c, or with
 * @mounts also a bind mount of RUN. They need not exist. If the Dockerfile is invalid, there are none. */
void build_context_select(const struct build_context *c, const struct strv *paths, bool mounts,
                          struct strv *out);
/** build_context_select_unnamed() - insert into @out all @paths that COPY, ADD or a bind mount of RUN takes with a directory
 * or by a pattern, and that none of them names. @unseen gets those that no source concerns. The ignore file is not applied. */
void build_context_select_unnamed(const struct build_context *c, const struct strv *paths,
                                  struct strv *out, struct strv *unseen);

/**
 * build_uses() - what the Dockerfile of the section @build takes from outside, on any architecture
 *
 * Return: release with json_decref(); NULL if the Dockerfile is remote, missing or invalid.
 *
 *   {"dockerfile": its SHA-256, "stages": [name], "images": {reference: "file:line"},
 *    "folders": [{"name", "dir", "paths": [pattern]}]}
 *
 * The name of an additional context is replaced by its image. No paths mean the whole folder.
 */
json_t *build_uses(const json_t *build);

#endif
