/* SPDX-License-Identifier: Apache-2.0
 * request.c - a caller that waits for several operations or lists, with a deadline of its own. */
#include "agent/volume/request.h"

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"

struct volume_request {
    struct sw_list link; /* volumes.requests; in no list once it is answered or canceled */
    struct sw_timer answer;
    uint64_t wait_ms;
    bool optional;
    size_t parts;
    struct sw_err err; /* the first one; its code is 0 until then */
    volume_done *done;
    void *arg;
};

void volume_request_cancel(struct volume_request *r)
{
    if (r == NULL)
        return;
    sw_list_del(&r->link);
    sw_timer_fini(&r->answer);
    if (r->parts == 0)
        sw_free(r);
}

static void answer(void *arg)
{
    struct volume_request *r = arg;
    struct volume_request was = *r;

    if (was.err.code == 0 && was.parts > 0 && !was.optional)
        (void)sw_err_set(&was.err, SW_E_DEADLINE,
                         "a volume plugin has not completed the request within %u s",
                         (unsigned)(was.wait_ms / 1000));
    volume_request_cancel(r);
    if (was.done != NULL)
        was.done(was.arg, was.err.code != 0 ? &was.err : NULL);
}

struct volume_request *volume_request_new(struct volumes *all, uint64_t wait_ms, bool optional,
                                          volume_done *done, void *arg)
{
    struct volume_request *r = sw_malloc(sizeof(*r));

    *r = (struct volume_request){
        .wait_ms = wait_ms, .optional = optional, .done = done, .arg = arg
    };
    sw_list_push_back(&all->requests, &r->link);
    sw_timer_init(&r->answer, all->o.loop, answer, r);
    sw_timer_start(&r->answer, 0);
    return r;
}

bool volume_request_is_over(const struct volume_request *r)
{
    return sw_list_empty(&r->link) || r->err.code != 0;
}

struct volume_request *volume_request_add_part(struct volume_request *r)
{
    if (r->parts++ == 0 && !volume_request_is_over(r))
        sw_timer_start(&r->answer, r->wait_ms);
    return r;
}

void volume_request_fail(struct volume_request *r, const struct sw_err *err)
{
    if (r->optional || volume_request_is_over(r))
        return;
    r->err = *err;
    sw_timer_start(&r->answer, 0);
}

void volume_request_end_part(struct volume_request *r, const struct sw_err *err)
{
    if (err != NULL)
        volume_request_fail(r, err);
    if (--r->parts > 0)
        return;
    if (sw_list_empty(&r->link))
        sw_free(r);
    else
        sw_timer_start(&r->answer, 0);
}

void volume_requests_abort(struct volumes *all)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&all->requests)) != NULL) {
        struct volume_request *r = sw_list_entry(l, struct volume_request, link);

        (void)sw_err_set(&r->err, SW_E_UNAVAILABLE, "the node agent is shutting down");
        answer(r);
    }
}
