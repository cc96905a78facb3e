/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/problems.h"

#include <string.h>

#include "proto/pb.h"

#define PREVENTS(p, what) (((p)->prevents & SWARM__V1__NODE_PROBLEM__PREVENTS__##what) != 0)

const Swarm__V1__NodeProblem *node_problem_at(const Swarm__V1__Node *n, size_t i)
{
    size_t reported = n->description != NULL ? n->description->n_problems : 0;

    if (i < reported)
        return n->description->problems[i];
    i -= reported;
    if (n->status == NULL)
        return NULL;
    if (i < n->status->n_problems)
        return n->status->problems[i];
    i -= n->status->n_problems;
    return i < n->status->n_observed ? n->status->observed[i] : NULL;
}

bool node_problem_prevents_tasks(const Swarm__V1__NodeProblem *p)
{
    return (p->prevents & ~(uint32_t)SWARM__V1__NODE_PROBLEM__PREVENTS__AVOID_OVERLAYS) != 0;
}

static bool is_warning(const Swarm__V1__NodeProblem *p)
{
    return p->prevents == 0;
}

const Swarm__V1__NodeProblem *node_problem_worst(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeProblem *p;

    for (size_t i = 0; (p = node_problem_at(n, i)) != NULL; i++) {
        if (node_problem_prevents_tasks(p))
            return p;
    }
    return node_problem_at(n, 0);
}

static bool is_listed_before(const Swarm__V1__Node *n, size_t at, bool warnings)
{
    for (size_t i = 0; i < at; i++) {
        const Swarm__V1__NodeProblem *p = node_problem_at(n, i);

        if ((warnings || !is_warning(p)) && strcmp(p->kind, node_problem_at(n, at)->kind) == 0)
            return true;
    }
    return false;
}

void node_problem_kinds(const Swarm__V1__Node *n, bool warnings, struct sw_buf *out)
{
    const Swarm__V1__NodeProblem *p;
    const char *separator = "";

    for (size_t i = 0; (p = node_problem_at(n, i)) != NULL; i++) {
        if ((!warnings && is_warning(p)) || is_listed_before(n, i, warnings))
            continue;
        sw_buf_printf(out, "%s%s", separator, p->kind);
        separator = ",";
    }
}

static bool prevents(const struct view *v, const Swarm__V1__NodeProblem *p,
                     const Swarm__V1__TaskSpec *task, bool ingress)
{
    const Swarm__V1__Network *named = PREVENTS(p, NETWORK) ? view_network(v, p->network) : NULL;

    if (PREVENTS(p, TASKS))
        return true;
    if (ingress && (PREVENTS(p, INGRESS) || PREVENTS(p, OVERLAYS) ||
                    (named != NULL && named->spec != NULL && named->spec->ingress)))
        return true;
    for (size_t i = 0; task != NULL && i < task->n_networks; i++) {
        const Swarm__V1__Network *net = view_network(v, task->networks[i]->network);

        /* The predefined networks have no VNI. */
        if (net != NULL && (net == named || (PREVENTS(p, OVERLAYS) && net->vni != 0)))
            return true;
    }
    return false;
}

const Swarm__V1__NodeProblem *node_problem_for(const struct view *v, const Swarm__V1__Node *n,
                                               const Swarm__V1__TaskSpec *task, bool ingress)
{
    const Swarm__V1__NodeProblem *p;

    for (size_t i = 0; (p = node_problem_at(n, i)) != NULL; i++) {
        if (prevents(v, p, task, ingress))
            return p;
    }
    return NULL;
}

bool task_needs_data_path(const struct view *v, const Swarm__V1__TaskSpec *task, bool ingress)
{
    static const Swarm__V1__NodeProblem overlays = {
        .prevents = SWARM__V1__NODE_PROBLEM__PREVENTS__OVERLAYS,
    };

    return prevents(v, &overlays, task, ingress);
}

/* An empty string may be protobuf-c's constant, so only bytes before the NUL are written. */
static void fit_text(char *text, size_t max_bytes)
{
    for (size_t i = 0; text[i] != '\0'; i++) {
        if (i == max_bytes) {
            text[i] = '\0';
            return;
        }
        if ((unsigned char)text[i] < 0x20 || (unsigned char)text[i] > 0x7e)
            text[i] = '?';
    }
}

void node_problems_fit(Swarm__V1__NodeDescription *d)
{
    while (d->n_problems > NODE_PROBLEMS_MAX)
        pb_free(d->problems[--d->n_problems]);
    for (size_t i = 0; i < d->n_problems; i++) {
        fit_text(d->problems[i]->kind, NODE_PROBLEM_KIND_BYTES);
        fit_text(d->problems[i]->message, NODE_PROBLEM_MESSAGE_BYTES);
    }
}
