/* SPDX-License-Identifier: Apache-2.0
 * route_check.h - the requests to the routes of a stack, before and after a pass. Pure.
 *
 * A node compares a new task with its predecessor, but cannot see that an unchanged nginx fails because of the application
 * behind it. So the first step of a request asks one task of each service with routes (Task.question), and keeps the
 * answers in StackAttempt.route_check. When the changed services are up, one is asked again. So is a new task with
 * a published or exposed port. Its node repeats a request until the answer is good. README.md has the table of the results. */
#ifndef SWARM_MANAGER_STACK_ROUTE_CHECK_H
#define SWARM_MANAGER_STACK_ROUTE_CHECK_H

#include "manager/stack/steps.h"

/** route_check_before() - ask the routes, if the request has not begun to write. Return: true if that fills the step. */
bool route_check_before(struct stack_step *x);
/** route_check_continue() - keep the answers from before that have arrived. With @is_up, ask the routes again. */
void route_check_continue(struct stack_step *x, bool is_up);

struct route_finding {
    enum stack_finding finding;   /* STACK_READY, STACK_PENDING or STACK_FAILED */
    enum stack_route_fault fault; /* unless it is ready, or has yet to answer */
    uint64_t task;
};

/** route_check_judge() - what the routes of @s answer after the current pass of its stack. If they are at fault, the reason is
 * appended to @text. */
struct route_finding route_check_judge(const struct view *v, const struct view_service *s,
                                       int64_t now_ns, struct sw_buf *text);
/** route_check_awaits_others() - true while another service of the stack of @s is starting, which may explain a status 500.
 * Time alone can change the result. */
bool route_check_awaits_others(const struct view *v, const struct view_service *s, int64_t now_ns);
/** route_check_is_handed_over() - true if the route @name belongs to a service that the current pass of the stack of @s will
 * remove. It reads all services. */
bool route_check_is_handed_over(const struct view *v, const struct view_service *s,
                                const char *name);

#endif
