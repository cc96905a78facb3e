/* SPDX-License-Identifier: Apache-2.0
 * resume.h - at the start of a connection, build both indexes from the files that the target already
 * has. Private to the folder.
 *
 * Only names and contents are exchanged. The first pass sets all metadata again. */
#ifndef SWARM_AGENT_VOLUME_COPY_RESUME_H
#define SWARM_AGENT_VOLUME_COPY_RESUME_H

#include "agent/volume/copy/context.h"

/** copy_resume_send() - on the target: read the volumes, and add the disk space that their files
 * take to @used_bytes. Return: 0; as copy_receiver_new(). */
[[nodiscard]] int copy_resume_send(struct copy_context *c, uint64_t *used_bytes,
                                   struct sw_err *err);

/** copy_resume_receive() - on the source. Return: 0; as copy_send(). */
[[nodiscard]] int copy_resume_receive(struct copy_context *c, struct sw_err *err);

#endif
