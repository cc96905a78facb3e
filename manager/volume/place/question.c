/* SPDX-License-Identifier: Apache-2.0
 * question.c - what the scheduler says about a node, and the parts of an answer. */
#include "common/base/alloc.h"
#include "manager/volume/place/parts.h"
#include "proto/pb.h"

void volume_answer_fini(struct volume_answer *a)
{
    for (size_t i = 0; a->needs != NULL && i < a->volumes.n; i++)
        pb_free(a->needs[i].draft);
    local_volumes_fini(&a->volumes);
    sw_free(sw_steal(a->needs));
}

struct volume_fit place_fit_of(const struct volume_question *q, uint64_t node)
{
    struct volume_fit fit = { .refusal = "was removed" };

    if (view_node(q->view, node) != NULL)
        q->fit(q->arg, q, node, &fit);
    return fit;
}

bool place_is_allowed(const struct volume_question *q, uint64_t node)
{
    const struct view_node *n = view_node(q->view, node);

    return n == NULL || q->allows(view_task_spec(q->task, NULL), n->n);
}

bool place_waits_until(const struct placement *p, int64_t end_ns)
{
    if (end_ns > p->q->now_ns && (p->answer->retry_ns == 0 || end_ns < p->answer->retry_ns))
        p->answer->retry_ns = end_ns;
    return end_ns > p->q->now_ns;
}

struct volume_wait place_wait_of(enum sw_task_reason reason, const struct volume_need *n,
                                 const char *hostname, const char *why)
{
    return (struct volume_wait){ .reason = reason, .need = n, .hostname = hostname, .why = why };
}

bool place_wait_for(struct volume_answer *a, enum volume_verdict verdict, uint64_t node,
                    struct volume_wait wait)
{
    a->verdict = verdict;
    a->node = node;
    a->wait = wait;
    return true;
}
