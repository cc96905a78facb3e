/* SPDX-License-Identifier: Apache-2.0
 * redact.h - remove command arguments, values of variables and plugin messages from a task's error. Pure.
 *
 * They may contain passwords, and those who read the visualizer or an alert need not have access
 * to the service's specification. The API shows the whole error. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_REDACT_H
#define SWARM_MANAGER_STATUS_PROBLEMS_REDACT_H

#include <jansson.h>

#include "common/base/buf.h"

/** redact_error() - @text is a task's error or ends with one. @scratch must be empty.
 * Return: @text if there is nothing to remove, or else the contents of @scratch. */
const char *redact_error(const char *text, struct sw_buf *scratch);

/** redact_put() - text_put() of the redacted @text, which may be NULL. */
void redact_put(json_t *o, const char *key, const char *text, size_t max_bytes);

#endif
