/* SPDX-License-Identifier: Apache-2.0
 * json.h - read and write the JSON of ACME servers and DNS providers. */
#ifndef SWARM_AGENT_HTTPS_ACME_HELPER_JSON_H
#define SWARM_AGENT_HTTPS_ACME_HELPER_JSON_H

#include <jansson.h>
#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"

/** acme_json_is() - true if @member is the string @value. */
static inline bool acme_json_is(const json_t *object, const char *member, const char *value)
{
    return strcmp(sw_json_text(object, member), value) == 0;
}

/** acme_json_text() - @j without spaces and with sorted keys, or "" for NULL. For sw_free(). */
static inline char *acme_json_text(const json_t *j)
{
    size_t len = json_dumpb(j, NULL, 0, JSON_COMPACT | JSON_SORT_KEYS);
    char *text = sw_calloc(len + 1, 1);

    (void)json_dumpb(j, text, len, JSON_COMPACT | JSON_SORT_KEYS);
    return text;
}

#endif
