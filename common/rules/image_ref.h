/* SPDX-License-Identifier: Apache-2.0
 * image_ref.h - the syntax of image references: [domain/]path[:tag][@digest]. Pure.
 *
 * These are the checks that the client and swarmd share. The client leaves the rest to the daemon:
 * the syntax of the domain, the length of the name and the digest algorithm (agent/image/ref.h).
 *
 * Source: github.com/distribution/reference regexp.go, normalize.go. */
#ifndef SWARM_COMMON_RULES_IMAGE_REF_H
#define SWARM_COMMON_RULES_IMAGE_REF_H

#include <stdbool.h>

#include "common/base/err.h"

#define SW_IMAGE_TAG_MAX 128

struct sw_image_ref {    /* the full name is domain "/" library path */
    const char *domain;  /* "docker.io" if none was given */
    const char *library; /* "library/" for a one-component path on Docker Hub, otherwise "" */
    const char *path;
    const char *tag;    /* NULL if none was given */
    const char *digest; /* NULL if none was given */
};

/**
 * sw_image_ref_split() - split and normalize a reference
 * @s:   modified in place
 * @out: points into @s or to string constants
 *
 * Return: 0; SW_E_INVALID with Docker's message ("invalid reference format", ...).
 */
[[nodiscard]] int sw_image_ref_split(char *s, struct sw_image_ref *out, struct sw_err *err);
bool sw_image_tag_is_valid(const char *tag);
/** sw_image_name_familiar() - skip "docker.io/" and "library/" in a full name or reference, unless
 * the rest would name another image ("docker.io/a.b/c"). Return: a pointer into @name. */
const char *sw_image_name_familiar(const char *name);

#endif
