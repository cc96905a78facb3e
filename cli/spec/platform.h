/* SPDX-License-Identifier: Apache-2.0
 * platform.h - the value of --platform: "os[/arch[/variant]]". Pure. */
#ifndef SWARM_CLI_SPEC_PLATFORM_H
#define SWARM_CLI_SPEC_PLATFORM_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** platform_to_json() - @text as the OCI platform object that the image routes take in their query.
 * Common aliases such as "x86_64" are normalized. A single word other than "linux" or "windows" is
 * an architecture of Linux.
 * @arch: the architecture if @text has only an operating system
 * @out:  returned, release with sw_free()
 * Return: 0; SW_E_INVALID. Source: containerd/platforms, Parse(). */
[[nodiscard]] int platform_to_json(const char *text, const char *arch, char **out,
                                   struct sw_err *err);
/** platform_of_service() - the entry of Placement.Platforms for an image of that platform. Release with
 * json_decref(). */
json_t *platform_of_service(const char *os, const char *architecture);

#endif
