/* SPDX-License-Identifier: Apache-2.0
 * label_mistakes.h - refuse a new container, volume or network that has a wrong "swarm." label. */
#ifndef SWARM_AGENT_API_CREATE_LABEL_MISTAKES_H
#define SWARM_AGENT_API_CREATE_LABEL_MISTAKES_H

#include <jansson.h>

#include "common/http/http.h"
#include "common/rules/settings/mistakes.h"

struct image_config;

/** create_refuse_labels() - if the request's @body, which need not be valid, has such labels, answer
 * @req and return true. Those of @image (may be NULL) are accepted, because tools that recreate a
 * container send them back. */
bool create_refuse_labels(struct http_request *req, const json_t *body, enum sw_setting_place place,
                          const struct image_config *image);

#endif
