/* SPDX-License-Identifier: Apache-2.0
 * platform.h - OCI platforms, such as "linux/amd64" and "linux/arm/v7".
 *
 * Source: OCI image specification, image-index.md; containerd platforms. */
#ifndef SWARM_AGENT_IMAGE_PLATFORM_H
#define SWARM_AGENT_IMAGE_PLATFORM_H

#include "common/base/err.h"

struct platform {
    char os[32];
    char arch[32];
    char variant[16]; /* "" for the architecture's default */
};

/** platform_of_machine() - convert a machine name from uname(2), such as "armv7l". */
void platform_of_machine(struct platform *out, const char *machine);
/** platform_here() - the platform of this machine. */
void platform_here(struct platform *out);
/** platform_parse() - parse "linux/arm/v7", "linux/amd64" or "arm64". Omitted parts get their
 * defaults.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int platform_parse(struct platform *out, const char *text, struct sw_err *err);
/** platform_fit() - whether an image for @os/@arch/@variant runs on @want. @variant may be "" or
 * NULL.
 * Return: -1 if not; 0 for an exact match; otherwise the number of variants by which it is
 * older. */
int platform_fit(const struct platform *want, const char *os, const char *arch,
                 const char *variant);
/** platform_text() - format a platform as "linux/arm/v7". */
void platform_text(const struct platform *p, char out[96]);

#endif
