/* SPDX-License-Identifier: Apache-2.0
 * text.h - JSON strings for a report, from texts that nodes and programs have chosen. Pure. */
#ifndef SWARM_MANAGER_STATUS_WHY_TEXT_H
#define SWARM_MANAGER_STATUS_WHY_TEXT_H

#include <jansson.h>

#include "manager/view/view.h"

#define WHY_TEXT_MAX 1024 /* bytes */

/** why_text() - the first WHY_TEXT_MAX bytes of @s, with invalid UTF-8 replaced. Returned. */
json_t *why_text(const char *s);
/** why_texts() - an array with the why_text() of each. Returned. */
json_t *why_texts(char *const *texts, size_t n);
/** why_hostname() - why_text() of the node's hostname, or of its ID if it has reported none. */
json_t *why_hostname(const struct view_node *n);

#endif
