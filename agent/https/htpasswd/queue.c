/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/htpasswd/queue.h"

struct htpasswd_entry *htpasswd_queue_add(struct htpasswd_queue *q, struct htpasswd_entry *e)
{
    size_t at = q->n;

    e->rank = 0;
    for (size_t i = 0; i < q->n; i++)
        e->rank += sw_ip_equal(q->entries[i]->request.client, e->request.client);
    for (; at > 0 && q->entries[at - 1]->rank > e->rank; at--)
        q->entries[at] = q->entries[at - 1];
    q->entries[at] = e;
    if (q->n == HTPASSWD_QUEUE_MAX)
        return q->entries[q->n];
    q->n++;
    return NULL;
}

void htpasswd_queue_remove(struct htpasswd_queue *q, const struct htpasswd_entry *e)
{
    size_t kept = 0;

    for (size_t i = 0; i < q->n; i++) {
        if (q->entries[i] != e)
            q->entries[kept++] = q->entries[i];
    }
    q->n = kept;
}
