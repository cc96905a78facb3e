/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/listen/readiness.h"

#include "agent/cluster/worker/listen/awaited_ports.h"
#include "agent/cluster/worker/translate.h"
#include "common/rules/service/answer.h"
#include "common/rules/service/project_labels.h"
#include "proto/answer_list.h"

/* The predecessor was asked before this task was started, so its node is down if no answer has come by then. */
constexpr int64_t PREDECESSOR_NS = 2 * SW_ANSWER_SILENT_NS;

/* A task that starts again in place, as after a reboot, is its own predecessor. */
static const Swarm__V1__TaskExpectation *expectation_of(const Swarm__V1__AssignedTask *t,
                                                        const Swarm__V1__TaskStatus *s)
{
    static const Swarm__V1__TaskExpectation none = SWARM__V1__TASK_EXPECTATION__INIT;

    return t->expectation != nullptr &&
                   (s == nullptr || s->state < SWARM__V1__TASK_STATE__TASK_RUNNING)
               ? t->expectation
               : &none;
}

static int64_t limit_of(const Swarm__V1__AssignedTask *t)
{
    return translate_setting(t, SW_LABEL_LISTEN_TIMEOUT);
}

static bool expects_answers(const Swarm__V1__TaskExpectation *x)
{
    return x->n_answers > 0 || x->asked != 0;
}

bool readiness_applies(const Swarm__V1__AssignedTask *t, const Swarm__V1__TaskStatus *s)
{
    return (awaited_ports_missing(t, s, &(struct ctr_listening){ 0 }) != 0 ||
            expects_answers(expectation_of(t, s))) &&
           limit_of(t) > 0;
}

bool readiness_needs_answers(const struct readiness_input *in)
{
    return expects_answers(expectation_of(in->task, in->status)) &&
           awaited_ports_missing_stated(in->task, in->status, in->found) == 0;
}

/* Return: the answer that is worse than the predecessor's, if possible one that has lasted; or nullptr. */
static const Swarm__V1__TaskAnswer *find_worse(const struct readiness_input *in,
                                               const Swarm__V1__TaskExpectation *x, bool *is_wrong)
{
    const int64_t expected = translate_setting(in->task, SW_LABEL_EXPECTED_STATUS);
    const Swarm__V1__TaskAnswer *worse = nullptr;

    for (size_t i = 0; in->answers != nullptr && i < in->answers->n && !*is_wrong; i++) {
        const Swarm__V1__TaskAnswer *own = in->answers->v[i];
        const Swarm__V1__TaskAnswer *was =
            answer_find(x->answers, x->n_answers, own->route, own->port);
        const enum sw_answer_class class = sw_answer_class(own->status, expected);

        if (class == SW_ANSWER_IS_GOOD ||
            (was != nullptr ? sw_answer_class(was->status, expected) != SW_ANSWER_IS_GOOD
                            : x->asked == 0 || in->age_ns >= PREDECESSOR_NS))
            continue;
        *is_wrong = was != nullptr && class == SW_ANSWER_IS_ERROR && own->has_lasted;
        if (worse == nullptr || *is_wrong)
            worse = own;
    }
    return worse;
}

static void wait_for_port(uint32_t port, bool is_required, const char *limit, struct readiness *out)
{
    out->reason = SW_REASON_NOT_LISTENING;
    if (is_required)
        sw_buf_printf(&out->text,
                      "waiting for it to listen on port %u, as the previous task did; 127.0.0.1 "
                      "does not count",
                      port);
    else
        sw_buf_printf(&out->text, "waiting up to %s for it to listen on port %u", limit, port);
}

void readiness_judge(const struct readiness_input *in, struct readiness *out)
{
    const Swarm__V1__TaskExpectation *x = expectation_of(in->task, in->status);
    const uint32_t stated = awaited_ports_missing_stated(in->task, in->status, in->found);
    const uint32_t any = awaited_ports_missing(in->task, in->status, in->found);
    const uint32_t port = stated != 0 || in->has_health_check ? stated : any;
    const bool has_time = in->age_ns < limit_of(in->task);
    bool is_wrong = false;
    const Swarm__V1__TaskAnswer *worse = find_worse(in, x, &is_wrong);
    char limit[SW_DURATION_MAX];

    if (limit_of(in->task) <= 0) /* the label has been removed since the start */
        return;
    sw_duration_format(limit_of(in->task), limit);
    if (x->is_required && stated != 0) {
        wait_for_port(stated, true, limit, out);
    } else if (x->is_required && is_wrong) {
        out->reason = SW_REASON_WRONG_ANSWER;
        sw_answer_describe(worse->route, worse->port, worse->status, &out->text);
        sw_buf_puts(&out->text, ", which the previous task did not");
    } else if (x->is_required && x->has_dependents && any != 0 && in->found->n == 0) {
        wait_for_port(any, true, limit, out);
    } else if (port != 0 && has_time) {
        wait_for_port(port, false, limit, out);
    } else if (worse != nullptr && (x->is_required || (has_time && !is_wrong))) {
        out->reason = SW_REASON_NOT_ANSWERING;
        sw_buf_puts(&out->text, "waiting for it to answer as the previous task did: ");
        sw_answer_describe(worse->route, worse->port, worse->status, &out->text);
        if (worse->route[0] != '\0' &&
            (worse->status == SW_ANSWER_LATE || worse->status == SW_ANSWER_NONE))
            sw_buf_puts(&out->text, "; if that page requests its own public URL, name another "
                                    "with the route's option check");
    } else if (port != 0) {
        out->lacks_port = true;
        sw_buf_printf(&out->text, "; it did not listen on port %u within %s", port, limit);
    } else if (worse != nullptr) {
        sw_buf_puts(&out->text, "; at that time, ");
        sw_answer_describe(worse->route, worse->port, worse->status, &out->text);
    }
}
