/* SPDX-License-Identifier: Apache-2.0
 * judge_service.h - the finding on one service of a stack. Private to judge.c, which decides when to examine it.
 * All times are of the wall clock. */
#ifndef SWARM_MANAGER_STACK_JUDGE_SERVICE_H
#define SWARM_MANAGER_STACK_JUDGE_SERVICE_H

#include "common/rules/service/verdict.h"
#include "manager/stack/judge.h"

/* Of several failures, the first of these is reported. */
enum failure_kind {
    FAILURE_EXTERNAL, /* a user has replaced or removed the service, or it lacks its data */
    FAILURE_CHANGED,  /* the pass has changed the service */
    FAILURE_UNCHANGED,
    FAILURE_CONSEQUENCE, /* of the failure of a service that it depends on */
    FAILURE_STOPPED,
};

struct finding {
    char *name;
    bool is_step;
    bool is_changed;       /* by this pass */
    bool is_own;           /* the revision has changed it, so it decides whether that has worked */
    int64_t since_ms;      /* failures count from then */
    uint64_t key, version; /* as in struct stack_judged_service; 0 in the pass of a stack */

    /* Set by judge_service(). */
    enum stack_finding state;
    enum failure_kind kind; /* if it has failed */
    char *text;             /* NULL before the first examination */
    uint64_t task;
    bool has_routes;
    bool is_modified; /* by hand, other than scaled */
    /* Its routes have not answered yet, and may only be waiting for other services. */
    bool awaits_question;
    bool awaits_dependency;
    enum stack_route_fault route;
    int64_t up_ms; /* since when it has all its new tasks, and no old one serves; 0: it has not */
    int64_t failing_ms; /* since when a failure is seen; 0: none is */
    int64_t ready_ms;   /* likewise */
    int64_t proxies_ms; /* since when all proxies are seen to have the routes; 0: they are not */
    int64_t again_ms;   /* when time alone may change it; INT64_MAX: never */

    /* Of judge.c. */
    bool has_starting_dependency;
    bool is_outdated;      /* something has changed since its examination began */
    int64_t not_before_ms; /* limits the time that is spent on a service with many tasks */
    uint64_t change;       /* the number of the last change of @state, @text or @task */
};

struct judge_context {
    const struct stack_judge_source *source;
    int64_t now_ns, now_ms;
    bool is_going_back;         /* the pass is a withdrawal or a rollback */
    bool may_withdraw;          /* a failure would begin a withdrawal */
    bool has_changes;           /* it has changed some service */
    const char *proxy_problem;  /* https_health_problem() */
    const char *updating_proxy; /* stack_judge_source.updating_proxy() */
};

/** judge_service() - update @f. @s is NULL if the service does not exist; otherwise @v is the finished verdict on
 * its tasks. Return: true if the state, the text or the task has changed. */
bool judge_service(const struct judge_context *c, const struct view_service *s,
                   const struct sw_verdict *v, struct finding *f);

/** judge_is_blocked() - true if @s depends on a service that has failed, or on one that is blocked itself.
 * @findings: by the name of the service. @blocked: the names of those for which this was true. */
bool judge_is_blocked(const struct view_service *s, const struct sw_map *findings,
                      const struct sw_map *blocked);
/** judge_dependencies_up_ms() - since when all services are up that @s depends on, except those that have failed. That is @c->now_ms
 * while one is still starting. @first_new_key: Stack.first_new_key. */
int64_t judge_dependencies_up_ms(const struct judge_context *c, const struct view_service *s,
                                 const struct sw_map *findings, uint64_t first_new_key);

#endif
