/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/schema/schema.h"

#include <string.h>

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

static bool is_in_format(const struct schema *s, enum file_format format)
{
    return format == STACK_FILE ? (s->stack.flags & STACK_ALLOWED) != 0
                                : (s->flags & SCHEMA_STACK_ONLY) == 0;
}

const struct schema *schema_member(const struct schema *s, const char *key, enum file_format format)
{
    for (const struct schema *m = s->members; m != NULL && m->key != NULL; m++) {
        if (strcmp(m->key, key) == 0 && is_in_format(m, format))
            return m;
    }
    return NULL;
}

struct schema schema_item(const struct schema *s)
{
    struct schema item = *s;

    item.container = SCHEMA_SINGLE;
    item.expand = NULL;
    item.stack.kinds = s->stack.item_kinds;
    return item;
}

struct schema schema_child(const struct schema *s, const char *key, enum file_format format)
{
    const struct schema *member;

    if (s->container != SCHEMA_SINGLE)
        return schema_item(s);
    member = key != NULL ? schema_member(s, key, format) : NULL;
    return member != NULL ? *member : (struct schema){ .key = "" };
}

bool schema_is_name(const char *s)
{
    return *s != '\0' && s[strspn(s, NAME_CHARACTERS)] == '\0';
}

bool schema_always_pulls(const char *policy)
{
    return strcmp(policy, "always") == 0 || strcmp(policy, "daily") == 0 ||
           strcmp(policy, "weekly") == 0 || strncmp(policy, "every_", strlen("every_")) == 0;
}
