/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/version2_refuse.h"

#include "agent/build/buildkit/session.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/http/http.h"

struct refusal {
    struct sw_list link;
    struct http_request *req;
    struct sw_err err;
    struct session_wait *waiting;
};

static void refusal_end(struct refusal *f, bool gone)
{
    struct http_request *req = f->req;
    const struct sw_err err = f->err;

    sw_list_del(&f->link);
    sessions_unwait(f->waiting);
    sw_free(f);
    if (gone)
        http_abort(req);
    else
        http_reply_err(req, &err);
}

static void on_refused_gone(struct http_request *req, void *arg)
{
    (void)req;
    refusal_end(arg, true);
}

static void on_refused_session(void *arg, struct session *session, const struct sw_err *err)
{
    struct refusal *f = arg;

    (void)err;
    f->waiting = NULL;
    session_unref(session);
    refusal_end(f, false);
}

void version2_refuse(struct sw_list *all, struct sessions *sessions, struct http_request *req,
                     const struct sw_err *err)
{
    const char *session = http_query(req, "session");
    struct refusal *f = session != NULL && *session != '\0' ? sw_calloc(1, sizeof(*f)) : NULL;
    struct session_wait *waiting;

    if (f == NULL) {
        http_reply_err(req, err);
        return;
    }
    f->req = req;
    f->err = *err;
    sw_list_push_back(all, &f->link);
    http_on_close(req, on_refused_gone, f);
    waiting = sessions_wait(sessions, session, on_refused_session, f);
    if (waiting != NULL) /* otherwise on_refused_session() has run and may have freed f */
        f->waiting = waiting;
}

void version2_refuse_end(struct sw_list *all)
{
    sw_list_each_safe(l, all) refusal_end(sw_list_entry(l, struct refusal, link), true);
}
