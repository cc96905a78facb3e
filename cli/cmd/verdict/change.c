/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/change.h"

#include "cli/base/text.h"
#include "common/rules/service/wait.h"

static bool is_in(const json_t *service, const char *state)
{
    return js_is(service, "UpdateStatus.State", state);
}

static bool is_rolled_back(const json_t *service)
{
    return text_prefix(js_str(service, "UpdateStatus.State"), "rollback_");
}

static json_t *without_autoscaling(const json_t *spec)
{
    json_t *copy = json_deep_copy(spec);

    if (json_object_get(js_get(copy, "Labels"), "swarm.autoscale.max") != NULL)
        js_del(copy, "Mode.Replicated.Replicas");
    return copy;
}

/* Either may be NULL. */
static bool is_same_spec(const json_t *a, const json_t *b)
{
    json_auto_t *x = without_autoscaling(a);
    json_auto_t *y = without_autoscaling(b);

    return x == y || json_equal(x, y);
}

/* A request that repeats the restored specification, or promotes the rollback, keeps its status. */
static bool continues_rollback(const json_t *before, const json_t *after)
{
    if (is_in(before, "rollback_paused"))
        return js_bool(before, "UpdateStatus.AwaitsPromotion") &&
               is_same_spec(js_get(before, "Spec"), js_get(after, "Spec"));
    return is_in(before, "rollback_started") &&
           js_is(before, "UpdateStatus.StartedAt", js_str(after, "UpdateStatus.StartedAt"));
}

static const json_t *rollback_target(const json_t *service)
{
    const json_t *target = js_get(service, "RollbackSpec");

    return target != NULL ? target : js_get(service, "PreviousSpec");
}

/* True if a further change has come between the request and the first read. The request itself
 * either keeps the target of a rollback or makes the specification of @before that target. */
static bool is_second_change(const json_t *before, const json_t *after)
{
    const json_t *previous = rollback_target(after);

    return previous != NULL && !is_same_spec(previous, js_get(after, "Spec")) &&
           !is_same_spec(previous, js_get(before, "Spec")) &&
           !is_same_spec(previous, rollback_target(before));
}

static bool is_overtaken(const struct change *c, const json_t *service, const json_t *last)
{
    if (c->version != 0 && last != NULL)
        return js_int(last, "Version") != c->version;
    return !is_same_spec(js_get(c->after, "Spec"), js_get(service, "Spec"));
}

/* dockerd has no "Failure". */
static const char *rollback_cause(const json_t *service, const json_t *last)
{
    if (*js_str(service, "UpdateStatus.Failure") != '\0')
        return js_str(service, "UpdateStatus.Failure");
    if (js_bool(last, "Automatic"))
        return js_str(last, "Reason");
    return is_in(service, "rollback_started") ? js_str(service, "UpdateStatus.Message") : "";
}

static enum finding_state judge_status(const json_t *service, struct finding *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *message = js_str(service, "UpdateStatus.Message");
    const char *failure = js_str(service, "UpdateStatus.Failure");

    if (js_bool(service, "UpdateStatus.AwaitsPromotion") ||
        (!is_in(service, "paused") && !is_in(service, "rollback_paused")))
        return finding_set(out, FINDING_READY, "%s", message);
    sw_wait_describe_pause(message, failure, &text);
    return finding_set(out, FINDING_FAILED, "%s", sw_buf_str(&text));
}

enum finding_state change_judge(struct change *c, json_t *service, const json_t *last,
                                struct finding *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const bool first = c->after == NULL;
    bool overtaken;

    if (first) {
        c->after = json_incref(service);
        c->version = js_int(last, "Version");
        c->own_rollback =
            is_rolled_back(service) && (c->is_rollback || continues_rollback(c->before, service));
    }
    overtaken = first ? is_second_change(c->before, service) : is_overtaken(c, service, last);
    /* Another deploy of the restored specification may already have cleared the status. */
    if ((is_rolled_back(service) && !c->own_rollback) || (overtaken && js_bool(last, "Automatic")))
        sw_wait_describe_rollback(rollback_cause(service, last), &text);
    else if (overtaken)
        sw_wait_describe_later_change(first ? "" : js_str(last, "Author"), &text);
    else
        return judge_status(service, out);
    return finding_set(out, FINDING_FAILED, "%s", sw_buf_str(&text));
}

bool change_is_empty(const struct change *c)
{
    return is_same_spec(js_get(c->before, "Spec"), js_get(c->after, "Spec")) &&
           (js_get(c->after, "UpdateStatus") == NULL ||
            js_is(c->before, "UpdateStatus.StartedAt", js_str(c->after, "UpdateStatus.StartedAt")));
}

void change_fini(struct change *c)
{
    json_decref(c->before);
    json_decref(c->after);
}
