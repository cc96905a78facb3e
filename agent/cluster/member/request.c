/* SPDX-License-Identifier: Apache-2.0
 * request.c - the one request in progress (init, join, leave, unlock): its callback and timeout. */
#include <string.h>

#include "agent/cluster/member/member_priv.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "proto/pb.h"

#define SESSION_WAIT_MS 8000
#define INGRESS_WAIT_MS 3000 /* the address pool may have no free subnet */

void member_request_clear(struct member *m)
{
    struct member_request *o = &m->member_request;

    o->answer = NULL;
    o->on_timeout = o->on_session_up = NULL;
    o->begin = NULL;
    o->deferred = NULL;
    o->trust_remotes = o->awaits_ingress = false;
    json_decref(sw_steal(o->body));
    sw_timer_fini(&o->limit);
    sw_timer_fini(&o->find_timer);
    if (o->find_call != NULL)
        sw_rpc_stream_cancel(sw_steal(o->find_call));
    join_cancel(sw_steal(o->join));
    pb_free(sw_steal(o->request));
    pb_free(sw_steal(o->entering));
    for (size_t i = 0; i < o->n_remotes; i++)
        sw_free(o->remotes[i]);
    sw_free(sw_steal(o->remotes));
    o->n_remotes = o->next_remote = 0;
    if (o->token != NULL)
        sw_wipe(o->token, strlen(o->token));
    sw_free(sw_steal(o->token));
}

void member_request_end(struct member *m, const char *node_id, const struct sw_err *err)
{
    member_answer *answer = m->member_request.answer;
    void *arg = m->member_request.answer_arg;

    member_request_clear(m);
    if (answer != NULL)
        answer(arg, node_id, err);
}

static void end_as_member(struct member *m)
{
    char id[SW_ID_CHARS + 1];

    if (m->state != MEMBER_IN || m->member_request.answer == NULL)
        return;
    sw_id_format(&m->identity->cert.node_id, id);
    member_request_end(m, id, NULL);
}

static void on_limit(void *arg)
{
    struct member *m = arg;

    if (m->member_request.on_timeout != NULL)
        m->member_request.on_timeout(m);
    else
        end_as_member(m); /* there is no session yet, but the node keeps trying */
}

void member_request_session_up(struct member *m)
{
    /* A request may still wait for the manager process, which accepts sessions as soon as it leads. */
    if (!sw_timer_is_running(&m->member_request.limit))
        return;
    if (m->member_request.on_session_up != NULL)
        m->member_request.on_session_up(m);
    else if (m->member_request.awaits_ingress)
        sw_timer_start(&m->member_request.limit, INGRESS_WAIT_MS);
    else
        end_as_member(m);
}

void member_request_network_received(struct member *m)
{
    if (!m->member_request.awaits_ingress)
        return;
    m->member_request.awaits_ingress = false;
    if (session_is_up(m->session))
        end_as_member(m);
}

void member_request_take(struct member *m, member_answer *answer, void *arg)
{
    sw_timer_init(&m->member_request.limit, m->o.loop, on_limit, m);
    m->member_request.answer = answer;
    m->member_request.answer_arg = arg;
}

void member_request_continue(struct member *m)
{
    sw_timer_start(&m->member_request.limit, SESSION_WAIT_MS);
}

void member_request_wait(struct member *m, member_answer *answer, void *arg)
{
    member_request_take(m, answer, arg);
    member_request_continue(m);
}

static void on_start_timeout(struct member *m)
{
    member_request_end(m, NULL, &(struct sw_err){ SW_E_UNAVAILABLE, MEMBER_STILL_STARTING });
}

bool member_request_defer(struct member *m, member_handler *handler, const json_t *body,
                          member_answer *answer, void *arg)
{
    struct member_request *o = &m->member_request;

    if (m->worker_ready || o->answer != NULL)
        return false;
    member_request_take(m, answer, arg);
    o->deferred = handler;
    o->body = json_deep_copy(body);
    o->on_timeout = on_start_timeout;
    sw_timer_start(&o->limit, MEMBER_START_WAIT_MS);
    return true;
}

void member_request_resume(struct member *m)
{
    member_handler *handler = m->member_request.deferred;
    member_answer *answer = m->member_request.answer;
    void *arg = m->member_request.answer_arg;
    SW_CLEANUP(json_decrefp) json_t *body = json_incref(m->member_request.body);

    if (handler == NULL)
        return;
    member_request_clear(m);
    handler(m, body, answer, arg);
}
