/* SPDX-License-Identifier: Apache-2.0
 * normalize.h - rewrite YAML 1.2 into the syntax that libyaml reads (private to the folder).
 *
 * README.md lists the rewrites. Invalid syntax is passed on for libyaml to report. */
#ifndef SWARM_COMMON_YAML_NORMALIZE_H
#define SWARM_COMMON_YAML_NORMALIZE_H

#include <stddef.h>

/** sw_yaml_normalize() - rewrite @text, which is UTF-8 without CR and ends with LF.
 *
 * The result has the same LFs, and a CR for each added line break. It ends early if the text is
 * nested far deeper than SW_YAML_DEPTH_MAX.
 * Return: the text; release it with sw_free(). NULL if memory is exhausted. */
char *sw_yaml_normalize(const char *text);

/** sw_yaml_decode_scalar() - restore the encoded characters of a parsed scalar, in place. @text has
 * @len bytes and a terminator. Return: the new length. */
size_t sw_yaml_decode_scalar(char *text, size_t len);
/** sw_yaml_decode_anchor() - restore the name of a parsed anchor or alias, in place. */
void sw_yaml_decode_anchor(char *name);

#endif
