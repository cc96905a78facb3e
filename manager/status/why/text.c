/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/text.h"

#include <string.h>

#include "common/base/text.h"
#include "manager/view/predicates.h"

json_t *why_text(const char *s)
{
    char copy[WHY_TEXT_MAX + 1];
    size_t len = strnlen(s, WHY_TEXT_MAX);

    memcpy(copy, s, len);
    copy[len] = '\0';
    sw_text_repair(copy);
    return json_string(copy);
}

json_t *why_texts(char *const *texts, size_t n)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(list, why_text(texts[i]));
    return list;
}

json_t *why_hostname(const struct view_node *n)
{
    const Swarm__V1__NodeDescription *d = n->n->description;

    return why_text(d != NULL && d->hostname[0] != '\0' ? d->hostname : n->o->id);
}
