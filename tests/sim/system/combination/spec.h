/* SPDX-License-Identifier: Apache-2.0
 * spec.h - service specifications with random combinations of settings, as Engine API objects. */
#ifndef SWARM_TESTS_SIM_SYSTEM_COMBINATION_SPEC_H
#define SWARM_TESTS_SIM_SYSTEM_COMBINATION_SPEC_H

#include <jansson.h>
#include <stdbool.h>

#define SPEC_REVISION      "revision" /* a label that each edit except scaling changes */
#define SPEC_PERIOD_MAX_S  20         /* of a schedule */
#define SPEC_CPU_TARGET    0.5
#define SPEC_MEMORY_TARGET (64 << 20)

/* @earlier is the array of the specifications that this one may refer to; borrowed. A service only
 * refers to those before it, so there are no cycles. */

/** spec_new() - Return: a specification with a good image; release it with json_decref(). */
json_t *spec_new(const json_t *earlier);
/** spec_change_setting() - choose one group of settings again. */
void spec_change_setting(json_t *spec, const json_t *earlier);
/** spec_change_image() - set an image that no version has had. A bad one fails without any fault. */
void spec_change_image(json_t *spec, bool good);
/** spec_scale() - choose the number of replicas again, if the mode has one. */
void spec_scale(json_t *spec);
const char *spec_name(const json_t *spec);

#endif
