/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/wait.h"

#include <string.h>

void sw_wait_describe_rollback(const char *cause, struct sw_buf *out)
{
    sw_buf_printf(out, "the update was rolled back%s%s", *cause != '\0' ? ": " : "", cause);
}

void sw_wait_describe_later_change(const char *author, struct sw_buf *out)
{
    sw_buf_printf(out, "overtaken by a later change%s%s", *author != '\0' ? " from " : "", author);
}

void sw_wait_describe_pause(const char *message, const char *failure, struct sw_buf *out)
{
    sw_buf_puts(out, message);
    if (strstr(message, failure) == NULL)
        sw_buf_printf(out, " (%s)", failure);
}

void sw_wait_describe_schedule(const char *next_run, struct sw_buf *out)
{
    sw_buf_printf(out, "%s%s", *next_run != '\0' ? "scheduled, next run at " : "no next run",
                  next_run);
}

/* ---- routes ---------------------------------------------------------------------------------- */

static bool has_cause(const struct sw_wait_route *route, const char *cause)
{
    return route->cause != NULL && strcmp(route->cause, cause) == 0;
}

/* A route that cannot renew its certificate works until that expires. */
static bool works(const struct sw_wait_routes *w, const struct sw_wait_route *route)
{
    if (route->lacks_certificate)
        return false;
    /* The leader forgets the failed requests of a version that has been replaced. It cannot tell those of
     * the tasks beside a canary, or those that the previous version of another service has caused. */
    if (has_cause(route, "requests"))
        return w->only_others_changed || w->awaits_promotion;
    if (has_cause(route, "answers"))
        return w->judges_answers;
    return has_cause(route, "") || has_cause(route, "certificate");
}

static bool is_invalid(const struct sw_wait_route *route)
{
    return has_cause(route, "label") || has_cause(route, "disabled");
}

/* True if only a user can correct it. */
static bool is_refused(const struct sw_wait_route *route)
{
    return is_invalid(route) || has_cause(route, "conflict") || has_cause(route, "auth") ||
           has_cause(route, "redirect") || has_cause(route, "answers");
}

void sw_wait_routes_add(struct sw_wait_routes *w, const struct sw_wait_route *route)
{
    if (w->is_scaled_to_zero && !route->is_redirect)
        return;
    w->n++;
    w->unproven += has_cause(route, "requests") || has_cause(route, "answers");
    if (!works(w, route) && !is_refused(&w->failing))
        w->failing = *route;
}

enum sw_wait_result sw_wait_routes_finish(const struct sw_wait_routes *w, struct sw_buf *out)
{
    const struct sw_wait_route *failing = &w->failing;
    const size_t working = w->n - w->unproven;

    if (failing->cause != NULL) {
        sw_buf_printf(out, "route %s: %s", *failing->name != '\0' ? failing->name : failing->label,
                      has_cause(failing, "") ? "waiting for its certificate" : failing->problem);
        if (is_invalid(failing))
            return SW_ROUTES_INVALID;
        return is_refused(failing) ? SW_ROUTES_REFUSED : SW_ROUTES_PENDING;
    }
    if (w->n > 0 && w->updating_proxy != NULL) {
        sw_buf_printf(out, "the proxy on %s has not confirmed the routes", w->updating_proxy);
        return SW_ROUTES_PENDING;
    }
    if (w->n > 0 && !w->has_settled) {
        sw_buf_puts(out, "verifying that the proxies reach the tasks");
        return SW_ROUTES_PENDING;
    }
    sw_buf_printf(out, "%zu route%s working", working, working == 1 ? "" : "s");
    return SW_ROUTES_READY;
}
