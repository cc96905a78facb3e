/* SPDX-License-Identifier: Apache-2.0
 * spec_parts.h - helpers that spec_write() uses to build the ShimSpec message. Private to
 * agent/sandbox. */
#ifndef SWARM_AGENT_SANDBOX_SPEC_PARTS_H
#define SWARM_AGENT_SANDBOX_SPEC_PARTS_H

#include <swarm/v1/shim.pb-c.h>

#include "agent/sandbox/container.h"

/* The allocations of one spec_write() call. The message's strings are either borrowed from the
 * specification or owned by this. */
struct spec_scratch {
    void **blocks;
    size_t len;
};

/** spec_scratch_keep() - have @s free @p. Return: @p. */
void *spec_scratch_keep(struct spec_scratch *s, void *p);
/** spec_scratch_array() - allocate @n pointers to zeroed structs of @size bytes. Return: NULL if @n
 * is 0. */
void *spec_scratch_array(struct spec_scratch *s, size_t n, size_t size);

/** spec_text() - cast away const for a protobuf-c field that is only read. NULL becomes "". */
char *spec_text(const char *s);
char **spec_texts(const char *const *list, size_t *n);

/** spec_put_devices() - add the device nodes to create and the cgroup rules that allow them. */
[[nodiscard]] int spec_put_devices(struct spec_scratch *s, const struct container_spec *spec,
                                   Swarm__V1__ShimSpec *m, struct sw_err *err);
/** spec_put_resources() - convert the resource limits; @out is the message's "resources" field. */
[[nodiscard]] int spec_put_resources(struct spec_scratch *s, const struct container_resources *in,
                                     Swarm__V1__ShimResources *out, struct sw_err *err);

/** spec_path_depth() - the number of components of the absolute @path, by which mounts are ordered. */
size_t spec_path_depth(const char *path);

#endif
