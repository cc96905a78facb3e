/* SPDX-License-Identifier: Apache-2.0
 * answer_list.h - search a list of TaskAnswer. */
#ifndef SWARM_PROTO_ANSWER_LIST_H
#define SWARM_PROTO_ANSWER_LIST_H

#include <string.h>

#include "swarm/v1/objects.pb-c.h"

/** answer_find() - the answer for @route, or with "" that for @port, among the @n in @answers; or nullptr. A route is the
 * same one after a change of its port. */
static inline const Swarm__V1__TaskAnswer *answer_find(Swarm__V1__TaskAnswer *const *answers,
                                                       size_t n, const char *route, uint32_t port)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(answers[i]->route, route) == 0 && (route[0] != '\0' || answers[i]->port == port))
            return answers[i];
    }
    return nullptr;
}

#endif
