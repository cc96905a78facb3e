/* SPDX-License-Identifier: Apache-2.0
 * quoted.h - JSON and lists in the tables of these tests. Include it after cmocka.h. */
#ifndef SWARM_TESTS_UNIT_CLI_DEPLOY_QUOTED_H
#define SWARM_TESTS_UNIT_CLI_DEPLOY_QUOTED_H

#include "cli/base/js.h"
#include "cli/base/text.h"

/* @text: JSON with single quotes, or NULL. Release with json_decref(). */
static inline json_t *quoted(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);
    json_t *json;

    for (char *c = copy; *c != '\0'; c++)
        *c = *c == '\'' ? '"' : *c;
    json = json_loads(copy, 0, nullptr);
    if (text != nullptr && json == nullptr)
        fail_msg("not JSON: %s", text);
    return json;
}

/* @actual: owned. */
static inline void assert_quoted(const char *name, json_t *actual, const char *expected)
{
    json_auto_t *wanted = quoted(expected);

    if (!json_equal(actual, wanted))
        fail_msg("%s: %s", name, json_dumps(actual, JSON_COMPACT));
    json_decref(actual);
}

/* @text: separated by spaces, or NULL. Release with strv_fini(). */
static inline struct strv words(const char *text)
{
    struct strv list = { 0 };

    if (text != nullptr)
        text_split(text, ' ', &list);
    return list;
}

#endif
