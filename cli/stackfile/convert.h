/* SPDX-License-Identifier: Apache-2.0
 * convert.h - from the merged file to specs; what the files of the conversion share. */
#ifndef SWARM_CLI_STACKFILE_CONVERT_H
#define SWARM_CLI_STACKFILE_CONVERT_H

#include "cli/stackfile/compose.h"
#include "common/rules/service/generated_secret.h"

struct convert {
    const struct compose *c;
    const char *stack;
    const struct compose_world *world;
    struct sw_err *err;
    json_t *result; /* of compose_convert() */
};

/** convert_refuse() - add x->err to the "refusals" of the result, so that the conversion can go on. */
void convert_refuse(struct convert *x);
/** convert_service() - one service spec. @out: returned. */
[[nodiscard]] int convert_service(struct convert *x, const char *name, const struct yn *service,
                                  json_t **out);
/** convert_mounts() - volumes and tmpfs of a service into @container. */
[[nodiscard]] int convert_mounts(struct convert *x, const struct yn *service, json_t *container);
/** convert_deploy() - mode, resources, restart, placement, update and rollback of a service. */
[[nodiscard]] int convert_deploy(struct convert *x, const struct yn *service, json_t *spec);
/** convert_devices() - the devices, GPUs and host options of a service: as labels in the mapping
 * @labels, and as a reservation in @spec. What cannot be applied gets a warning, or in a project is
 * refused. */
void convert_devices(struct convert *x, const struct yn *service, struct yn *labels, json_t *spec);
/** convert_project_keys() - add the keys that only a project has to the otherwise complete @spec. */
[[nodiscard]] int convert_project_keys(struct convert *x, const struct yn *service, json_t *spec);
/** convert_labels() - the map @labels and the stack's own label. Returned. */
json_t *convert_labels(const struct convert *x, const struct yn *labels);
/** convert_object_name() - "name:" of a top-level thing, or "<stack>_<key>". Returned. */
char *convert_object_name(const struct convert *x, const char *key, const struct yn *object);
bool convert_is_external(const struct yn *object);
/** convert_is_generated() - whether the top-level @secret has the driver "generate". */
bool convert_is_generated(const struct yn *secret);
/** convert_generated() - the options of such a secret. Return: 0; SW_E_INVALID. */
[[nodiscard]] int convert_generated(const struct yn *secret, struct sw_generate *out,
                                    struct sw_err *err);
json_t *convert_map(const struct yn *map);    /* sorted, values as text */
int64_t convert_duration(const struct yn *n); /* of a normalized duration; 0 for NULL */

#endif
