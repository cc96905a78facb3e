/* SPDX-License-Identifier: Apache-2.0
 * config_json.h - parse an image config as leniently as Go's encoding/json does. Pure.
 *
 * Images are made by many tools, and whatever Docker runs is in use. The stored blob is never
 * changed, because its digest is the image ID. */
#ifndef SWARM_AGENT_IMAGE_CONFIG_JSON_H
#define SWARM_AGENT_IMAGE_CONFIG_JSON_H

#include <jansson.h>

#include "common/base/err.h"

/**
 * config_json_parse() - parse and normalize a config
 * @out: an object, returned; release with json_decref()
 *
 * Known keys get the case of the specification, and the last of duplicate keys counts. NUL and
 * unpaired surrogates become U+FFFD, and invalid UTF-8 becomes '?'. A command that is a string
 * becomes an array, and "rootfs" gets the array "diff_ids" if that is null or missing.
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int config_json_parse(json_t **out, const char *text, size_t len, struct sw_err *err);

#endif
