/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/poll.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/client_priv.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define INTERVAL_MS 200
#define NOTICE_NS                                                                                  \
    (15 * SW_NS_PER_S) /* of an outage, until the user is told; an election is shorter */
#define REQUEST_MS     30000
#define REQUEST_MIN_MS 5000 /* so that the last check before the deadline can succeed */

struct outage {
    int64_t since_ns; /* monotonic; when the last answer came */
    bool announced;
};

int poll_request_failed(const struct sw_err *err)
{
    /* A leader that fails during a request causes status 500 or a truncated list. */
    return err->code == SW_E_UNAVAILABLE || err->code == SW_E_INTERNAL || err->code == SW_E_PROTOCOL
               ? POLL_NO_ANSWER
               : err->code;
}

int64_t poll_deadline(int64_t timeout_ns)
{
    int64_t now_ns = sw_mono_ns();

    return timeout_ns != 0 ? now_ns + SW_MIN(timeout_ns, INT64_MAX - now_ns) : 0;
}

static unsigned request_timeout_ms(const struct poll_options *o)
{
    int64_t left_ms =
        o->deadline_ns != 0 ? (o->deadline_ns - sw_mono_ns()) / SW_NS_PER_MS : REQUEST_MS;

    return (unsigned)SW_MAX(REQUEST_MIN_MS, SW_MIN(left_ms, REQUEST_MS));
}

static int check(const struct poll_options *o, struct sw_err *err)
{
    struct client *c = o->client;
    unsigned timeout_ms;
    bool refuses_stale;
    int r;

    err->msg[0] = '\0';
    if (c == NULL)
        return o->check(o->arg, err);
    timeout_ms = c->timeout_ms;
    refuses_stale = c->refuses_stale;
    c->timeout_ms = request_timeout_ms(o);
    c->refuses_stale = true;
    r = o->check(o->arg, err);
    c->timeout_ms = timeout_ms;
    c->refuses_stale = refuses_stale;
    return r;
}

/* @err has the error of the last request. Return: 0 to try again. */
static int note_no_answer(struct outage *outage, bool expired, struct sw_err *err)
{
    int64_t length_ns = sw_mono_ns() - outage->since_ns;

    /* The further lines of a connection error are advice on setting up a daemon. */
    err->msg[strcspn(err->msg, "\n")] = '\0';
    if (expired || length_ns >= POLL_OUTAGE_S * SW_NS_PER_S) {
        err->code = SW_E_UNAVAILABLE;
        return sw_err_wrap(err, "the outcome is unknown: no answer for %llds",
                           (long long)(length_ns / SW_NS_PER_S));
    }
    if (!outage->announced && length_ns >= NOTICE_NS) {
        (void)fflush(stdout);
        escape_printf(stderr, "WARNING: still waiting for an answer: %s\n", err->msg);
        outage->announced = true;
    }
    return 0;
}

static int timed_out(struct sw_err *err)
{
    if (err->msg[0] == '\0')
        return sw_err_set(err, SW_E_DEADLINE, "timed out");
    err->code = SW_E_DEADLINE;
    return err->code;
}

int poll_until(const struct poll_options *o, struct sw_err *err)
{
    const unsigned interval_ms = o->interval_ms != 0 ? o->interval_ms : INTERVAL_MS;
    struct outage outage = { sw_mono_ns(), false };

    for (;;) {
        const int r = check(o, err);
        const bool expired = o->deadline_ns != 0 && sw_mono_ns() >= o->deadline_ns;

        if (r <= 0)
            return r;
        if (r == POLL_PENDING && expired)
            return timed_out(err);
        if (r == POLL_PENDING)
            outage = (struct outage){ sw_mono_ns(), false };
        else if (note_no_answer(&outage, expired, err) < 0)
            return err->code;
        if (o->sleep == NULL)
            (void)usleep(interval_ms * 1000);
        else if (o->sleep(o->arg, interval_ms, err) < 0)
            return err->code;
    }
}
