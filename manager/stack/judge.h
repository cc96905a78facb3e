/* SPDX-License-Identifier: Apache-2.0
 * judge.h - whether the services of a stack's target revision work. Pure; leader only.
 *
 * It keeps one finding for each service of the manifest, and examines a service again only when it or one
 * of its tasks has changed, or when time can change the finding. Nothing is stored, so a new leader begins
 * anew. Failures count from StackMember.changed_ns, or from the start of the pass if that is later. */
#ifndef SWARM_MANAGER_STACK_JUDGE_H
#define SWARM_MANAGER_STACK_JUDGE_H

#include "common/base/buf.h"
#include "manager/view/stack/stack.h"

struct problem_monitor;
struct sw_verdict;
struct stack_judge; /* opaque; for all stacks */

enum stack_finding {
    STACK_PENDING,
    STACK_READY,  /* every service works, and has for long enough */
    STACK_PAUSED, /* likewise, but an update awaits its promotion */
    STACK_FAILED,
};

enum stack_route_fault : uint8_t { /* see route_check.h */
                                   STACK_ROUTE_NO_FAULT,
                                   STACK_ROUTE_BROKEN, /* it has answered before the request, or the request has added it */
                                   STACK_ROUTE_STILL_BROKEN, /* it has not answered before either */
};

struct stack_findings {
    enum stack_finding finding;
    /* If it has failed, or is pending: the service that says why. A failure is preferred to its consequences,
     * such as that of a migration to those of the services that wait for it. */
    const char *service; /* borrowed until the next call, as is @text; "" if there is none */
    const char *text;
    uint64_t task; /* the key of the task that explains it; 0: none */
    /* Returning to another revision would not help, or would undo what a user has done: the revision has not changed the
     * service, a user has since, or a task has started without its data. */
    bool is_not_caused;
    bool
        changes_work; /* every service that the revision has changed works, or has been stopped by a user */
    /* Those work, and the services that are pending cannot show a fault of the revision, because they have no route. */
    bool awaits_only_others;
    bool is_modified; /* one of those has been changed by hand since, other than scaled */
    /* It has failed or is pending, although those work. Until stack_judge_note_removal(). */
    bool removal_is_due;
    enum stack_route_fault route; /* if the answer of a route is the reason */
    bool
        is_up; /* the new tasks of all changed services get the connections, so the routes can be asked */
    /* Both by the wall clock. */
    int64_t
        progress_ns; /* when a task of the pass last became ready, completed or was stopped; 0: never */
    int64_t again_ms; /* when time alone may change it; 0: there is work left; INT64_MAX: never */
};

/* What the leader knows beyond the view. All members are borrowed. */
struct stack_judge_source {
    const struct view *view;
    struct problem_monitor *problems;
    void *arg;
    /** describe() - append the reason for the state of @v, in the words of the API. */
    void (*describe)(void *arg, const struct sw_verdict *v, struct sw_buf *out);
    /** updating_proxy() - the hostname of a node whose proxy has not confirmed the routes, or NULL. */
    const char *(*updating_proxy)(void *arg);
    /** port_is_suspect() - as https_port_is_suspect(). */
    bool (*port_is_suspect)(void *arg, uint64_t service, uint32_t port);
    /** on_findings() - those on the stack @name have changed; with NULL, those on all stacks. */
    void (*on_findings)(void *arg, const char *name);
};

/** stack_judge_new() - @source is copied. Release the result with stack_judge_free(). */
struct stack_judge *stack_judge_new(const struct stack_judge_source *source);
void stack_judge_free(struct stack_judge *j);

/** stack_judge_step() - do a few milliseconds of work for the stack @name, whose objects have been written, and
 * set @out. A new Stack.pass discards the earlier findings. The stack is followed until stack_judge_forget(). */
void stack_judge_step(struct stack_judge *j, const char *name, int64_t now_ns,
                      struct stack_findings *out);
/** stack_judge_note_removal() - the current pass of the followed stack @name has no service left to remove. */
void stack_judge_note_removal(struct stack_judge *j, const char *name);
/** stack_judge_note_progress() - count @at_ns as progress of that pass. */
void stack_judge_note_progress(struct stack_judge *j, const char *name, int64_t at_ns);
/** stack_judge_forget() - stop following the stack @name. Its last findings are kept for watches that begin later.
 * With NULL, for the end of the leadership, all stacks and findings are forgotten. */
void stack_judge_forget(struct stack_judge *j, const char *name);
/** stack_judge_on_change() - Return: true if @c may change the verdict on a stack that is followed. */
bool stack_judge_on_change(struct stack_judge *j, const struct view_change *c);

struct stack_judged_service {
    const char *name; /* copied */
    uint64_t key;     /* 0 if it has been removed */
    uint64_t version; /* the number of the request's entry in its history; not 0 */
    int64_t since_ms; /* failures count from then */
    bool is_changed, is_step;
};

/** stack_judge_new_for() - a judge that follows only these @n services, as the pass 0 of the stack "". */
struct stack_judge *stack_judge_new_for(const struct stack_judge_source *source,
                                        const struct stack_judged_service *services, size_t n);
/** stack_judge_step_services() - stack_judge_step() for such a judge. */
void stack_judge_step_services(struct stack_judge *j, int64_t now_ns, struct stack_findings *out);

/** stack_judge_is_paused() - true if the last verdict on the current pass of the stack @name was STACK_PAUSED. */
bool stack_judge_is_paused(const struct stack_judge *j, const char *name);

typedef void stack_judge_reporter(void *arg, const char *service, enum stack_finding state,
                                  uint64_t task, const char *text);
/** stack_judge_report() - call @report for each finding of the Stack.pass @pass of the stack @name that has changed
 * since the call which has returned @after, or for all if that is 0. Return: the next @after. */
uint64_t stack_judge_report(const struct stack_judge *j, const char *name, uint64_t pass,
                            uint64_t after, stack_judge_reporter *report, void *arg);

#endif
