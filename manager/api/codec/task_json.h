/* SPDX-License-Identifier: Apache-2.0
 * task_json.h - write tasks as JSON text.
 *
 * Most of a task's JSON is its specification and its networks, which it shares with many other
 * tasks. That text is cached, and the rest is written without building a jansson value. */
#ifndef SWARM_MANAGER_API_CODEC_TASK_JSON_H
#define SWARM_MANAGER_API_CODEC_TASK_JSON_H

#include "common/base/buf.h"
#include "manager/view/view.h"

struct task_json; /* opaque: the cache */

/** task_json_new() - @v is borrowed. */
struct task_json *task_json_new(const struct view *v);
void task_json_free(struct task_json *j); /* NULL is legal */
/** task_json_clear() - release the cached text. */
void task_json_clear(struct task_json *j);
/** task_json_write() - append @t to @out, which records an allocation failure.
 * Return: the work done, in the units of list.h. */
size_t task_json_write(struct task_json *j, const struct view_task *t, struct sw_buf *out);

/** api_task_desired() - the desired state that the API shows and filters by. It is "shutdown" for
 * an unfinished task on a node that is down, as with Docker, although the store still wants that
 * task to continue if its node returns in time. */
Swarm__V1__TaskState api_task_desired(const struct view_task *t);

#endif
