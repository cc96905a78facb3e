/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/session.h"

#include "common/base/alloc.h"
#include "proto/pb.h"

struct session *session_get(struct dispatcher *d, uint64_t node)
{
    struct session *s = sw_map_get(&d->by_node, node);

    if (s != NULL)
        return s;
    s = sw_calloc(1, sizeof(*s));
    sw_map_set(&d->by_node, node, s);
    s->d = d;
    s->node = node;
    admission_init(s);
    lease_init(s);
    outbox_init(s);
    sw_list_push_back(&d->sessions, &s->link);
    return s;
}

void session_free(struct session *s)
{
    if (s->node != 0)
        (void)sw_map_del(&s->d->by_node, s->node);
    sw_list_del(&s->link);
    admission_fini(s);
    lease_fini(s);
    drain_forget(s);
    session_detach(s);
    if (s->writing) { /* the write's callback frees it */
        s->node = 0;
        return;
    }
    pb_free(s->request);
    pb_free(s->sent);
    pb_free(s->said);
    sw_free(s->released.hashes);
    sw_free(s);
}

void session_detach(struct session *s)
{
    s->stream = NULL;
    s->up = false;
    outbox_clear(s);
    task_usage_clear(&s->usage);
    pb_free(sw_steal(s->used));
}

void session_close(struct session *s, const struct sw_err *err)
{
    struct sw_rpc_stream *stream = s->stream;

    session_detach(s);
    if (stream == NULL)
        return;
    lease_on_close(s, NULL);
    sw_rpc_stream_fail(stream, err);
}
