/* SPDX-License-Identifier: Apache-2.0
 * pb_field.h - write a protobuf submessage whose contents are concatenated from encoded parts. Pure.
 *
 * A concatenation of encoded messages of one type is a valid message, in which the repeated fields
 * add up. An entry can thus be encoded once and copied into many messages. */
#ifndef SWARM_PROTO_PB_FIELD_H
#define SWARM_PROTO_PB_FIELD_H

#include "common/base/buf.h"

/** pb_begin_field() - begin the submessage @field in @out. A failure sticks to @out.
 * Return: the offset to pass to pb_end_field(). */
size_t pb_begin_field(struct sw_buf *out, uint32_t field);
/** pb_end_field() - end it. Its contents are what was appended since pb_begin_field(). */
void pb_end_field(struct sw_buf *out, size_t start);

#endif
