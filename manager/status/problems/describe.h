/* SPDX-License-Identifier: Apache-2.0
 * describe.h - problems in words, for the API and the alerts. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_DESCRIBE_H
#define SWARM_MANAGER_STATUS_PROBLEMS_DESCRIBE_H

#include <jansson.h>

#include "common/rules/problem_kinds.h"
#include "manager/view/view.h"

struct problem_summary {
    const struct sw_problem_kind *kind; /* NULL for one of a later version */
    const char *name;                   /* NULL leaves the name and @replicas out */
    uint32_t replicas;
    bool of_run; /* it concerns a run of a job with a schedule */
};

/** problem_summarize() - append "Service web is in a crash loop (2 replicas)", on one line. */
void problem_summarize(const struct problem_summary *s, struct sw_buf *out);
/** problem_put_inline() - append @text with spaces for its control characters, so that it cannot add a
 * line that looks like another problem. */
void problem_put_inline(struct sw_buf *out, const char *text);

/**
 * problems_describe() - the members "Problems" and "Pending" of GET /problems, most urgent first
 * @list: from problems_find(); borrowed
 * @self: this manager's node, to which its own problems belong; may be NULL
 *
 * Return: an object, for json_decref().
 */
json_t *problems_describe(const struct view *v, const json_t *list, const struct view_node *self);

#endif
