/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/orchestrator/project_files.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/project/mount.h"
#include "manager/service/orchestrator/dependency.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/stack.h"
#include "proto/pb.h"

#define TASK(x) SWARM__V1__TASK_STATE__TASK_##x

#define REMOVED_POLL_NS (100 * SW_NS_PER_MS)
#define WAIT_TEXT_MAX   512

enum rank { RANK_OTHER, RANK_REVISION, RANK_CHANGED };

/* Of the steps that mount any volume of a service; the later values take precedence. */
enum steps_state {
    STEPS_DONE,
    STEPS_RESTORED, /* an unfinished withdrawal or rollback has taken back the files of one */
    STEPS_UNFINISHED,
    STEPS_UNKNOWN, /* not read yet, or a revision is written only in part: the tasks are left as they are */
};

/* The services of one volume or stack. */
struct group {
    struct sw_list users;
    char name[];
};

struct user {
    struct sw_list link; /* group.users */
    struct group *group;
    struct svc *svc;
};

struct svc_files {
    struct sw_list link; /* orchestrator.unread_project_svcs */
    struct svc *svc;
    struct user of_stack; /* without a group if it has no stack */
    enum rank rank;
    bool is_step; /* if its rank is RANK_OTHER, it was rolled back and counts as failed */
    bool is_new;  /* its files have changed since the stack last worked */
    bool is_left; /* a step that a rollback has restored, or that the revision lacks */
    bool is_kept; /* the revision has it in an inactive profile */
    bool is_held; /* a task of it waits for those of other services */
    bool is_applying, is_restored; /* see enum steps_state */
    bool has_outcome;
    enum dependency_outcome
        outcome;         /* of a step; it can be read only after its slots were evaluated */
    struct sw_map users; /* by the name of the volume, also for earlier tasks */
};

/* ---- the services of each volume ------------------------------------------------------------- */

static const Swarm__V1__ContainerSpec *container_of(const Swarm__V1__TaskSpec *t)
{
    static const Swarm__V1__ContainerSpec none = SWARM__V1__CONTAINER_SPEC__INIT;

    return t != NULL && t->container != NULL ? t->container : &none;
}

static const Swarm__V1__ContainerSpec *of_svc(const struct svc *s)
{
    return container_of(s->msg->spec != NULL ? s->msg->spec->task : NULL);
}

static const Swarm__V1__ContainerSpec *of_task(const struct view_task *t)
{
    return container_of(view_task_spec(t, NULL));
}

static struct svc *svc_at(const struct sw_list *l)
{
    return sw_list_entry(l, struct user, link)->svc;
}

/* Return: the services with the volume of @m, which a specification of @s has; NULL for other mounts. */
static const struct sw_list *users_of(const struct svc *s, const Swarm__V1__Mount *m)
{
    const struct user *u =
        sw_project_mount_is_named(m) ? sw_strmap_get(&s->files->users, m->source) : NULL;

    return u != NULL ? &u->group->users : NULL;
}

static void wake_users(struct orchestrator *o, const struct svc *s)
{
    const struct user *u;

    for (size_t it = 0; (u = sw_map_next(&s->files->users, &it)) != NULL;) {
        sw_list_each(l, &u->group->users) cache_sweep(o, svc_at(l));
    }
}

static enum steps_state steps_beside(const struct svc *s)
{
    enum steps_state state = STEPS_DONE;
    const struct user *u;

    for (size_t it = 0; s->files != NULL && (u = sw_map_next(&s->files->users, &it)) != NULL;) {
        sw_list_each(l, &u->group->users)
        {
            const struct svc_files *f = svc_at(l)->files;

            if (f->is_applying || (f->is_step && !f->has_outcome))
                return STEPS_UNKNOWN;
            if (f->is_step && f->outcome != DEPENDENCY_COMPLETED)
                state = STEPS_UNFINISHED;
            else if (f->is_restored && state == STEPS_DONE)
                state = STEPS_RESTORED;
        }
    }
    return state;
}

static void join(struct sw_map *groups, const char *name, struct user *u, struct svc *s)
{
    u->svc = s;
    u->group = sw_strmap_get(groups, name);
    if (u->group == NULL) {
        u->group = sw_calloc(1, sizeof(*u->group) + strlen(name) + 1);
        memcpy(u->group->name, name, strlen(name));
        sw_list_init(&u->group->users);
        sw_strmap_set(groups, u->group->name, u->group);
    }
    sw_list_push_back(&u->group->users, &u->link);
}

static void leave(struct sw_map *groups, struct user *u)
{
    if (u->group == NULL)
        return;
    sw_list_del(&u->link);
    if (sw_list_empty(&u->group->users))
        sw_free(sw_strmap_del(groups, u->group->name));
    u->group = NULL;
}

static void add_user(struct orchestrator *o, struct svc *s, const char *name)
{
    struct user *u = sw_calloc(1, sizeof(*u));

    join(&o->project_volumes, name, u, s);
    sw_strmap_set(&s->files->users, u->group->name, u);
}

static void add_volumes(struct orchestrator *o, struct svc *s, const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!sw_project_mount_is_named(c->mounts[i]))
            continue;
        if (s->files == NULL) {
            s->files = sw_calloc(1, sizeof(*s->files));
            s->files->svc = s;
            sw_list_push_back(&o->unread_project_svcs, &s->files->link);
        }
        if (users_of(s, c->mounts[i]) == NULL)
            add_user(o, s, c->mounts[i]->source);
    }
}

void project_files_release(struct orchestrator *o, struct svc *s)
{
    struct user *u;

    if (s->files == NULL)
        return;
    for (size_t it = 0; (u = sw_map_next(&s->files->users, &it)) != NULL;) {
        leave(&o->project_volumes, u);
        sw_free(u);
    }
    leave(&o->project_stacks, &s->files->of_stack);
    sw_map_fini(&s->files->users);
    sw_list_del(&s->files->link);
    sw_free(sw_steal(s->files));
}

void project_files_note_service(struct orchestrator *o, struct svc *s,
                                const Swarm__V1__Service *before)
{
    if (before != NULL && s->msg != NULL && before->spec_version == s->msg->spec_version)
        return;
    if (s->files != NULL)
        wake_users(o, s);
    project_files_release(o, s);
    if (s->msg == NULL)
        return;
    add_volumes(o, s, of_svc(s));
    for (size_t i = 0; i < s->msg->n_history; i++)
        add_volumes(o, s, container_of(s->msg->history[i]->task));
    if (s->files != NULL)
        wake_users(o, s);
}

void project_files_note_task(struct orchestrator *o, const struct svc *s,
                             const Swarm__V1__Task *after)
{
    const struct user *u;

    if (s->files == NULL)
        return;
    if (s->files->is_left || (after != NULL && status_reason(after) == SW_REASON_FILES_CHANGING))
        wake_users(o, s);
    for (size_t it = 0; (u = sw_map_next(&s->files->users, &it)) != NULL;) {
        sw_list_each(l, &u->group->users)
        {
            if (svc_at(l)->files->is_held)
                cache_sweep(o, svc_at(l));
            svc_at(l)->files->is_held = false;
        }
    }
}

void project_files_note_stack(struct orchestrator *o, const char *name)
{
    const struct group *stack = sw_strmap_get(&o->project_stacks, name);

    if (stack == NULL)
        return;
    sw_list_each(l, &stack->users)
    {
        if (sw_list_empty(&svc_at(l)->files->link))
            sw_list_push_back(&o->unread_project_svcs, &svc_at(l)->files->link);
    }
}

/* ---- what their stacks say ------------------------------------------------------------------- */

/* True if @s has got its present files by a rollback. */
static bool is_rolled_back(const struct svc *s)
{
    for (size_t i = s->msg->n_spec_history; i-- > 1;) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *before = spec_history_spec(s->msg, i - 1);
        const Swarm__V1__SpecChange *c = s->msg->spec_history[i]->change;

        if (before != NULL && c != NULL &&
            !sw_project_has_all_files(container_of(before->task), of_svc(s)))
            return c->action == SPEC_ACTION(ROLLBACK) ||
                   c->action == SPEC_ACTION(AUTOMATIC_ROLLBACK);
    }
    return false;
}

static void read_stack(const struct orch_step *x, struct svc_files *f)
{
    const struct view *v = x->view;
    const Swarm__V1__StackMember *m = stack_member(v, f->svc->msg);
    const char *name = m != NULL ? m->stack : stack_name_of(f->svc->msg->spec->annotations);
    const Swarm__V1__Stack *stack = m != NULL ? stack_find(v, m->stack) : NULL;
    const Swarm__V1__StackService *item = stack != NULL ? stack_service(v, m->item) : NULL;
    bool is_changed;

    leave(&x->o->project_stacks, &f->of_stack);
    if (name != NULL)
        join(&x->o->project_stacks, name, &f->of_stack, f->svc);
    f->is_applying = stack != NULL && stack->attempt->phase == STACK_PHASE(APPLYING);
    if (f->is_applying)
        return; /* the stack changes with each batch, and nothing is decided until the last one */
    f->rank = RANK_OTHER;
    f->is_step = f->is_new = f->is_restored = f->is_kept = false;
    f->is_left = item != NULL && item->is_step;
    if (item == NULL || !stack_target_has(v, stack, m->item, false)) {
        f->is_kept = item != NULL && stack_target_has(v, stack, m->item, true);
        return;
    }
    is_changed = !sw_project_has_all_files(container_of(item->spec->task), of_svc(f->svc));
    /* A client that updates the services one by one adds no revision. */
    if (!is_changed || !item->is_step || !is_rolled_back(f->svc))
        f->rank = is_changed ? RANK_CHANGED : RANK_REVISION;
    f->is_new = m->files_pass > stack->good_pass || (item->is_step && f->rank == RANK_CHANGED);
    f->is_left &= step_is_skipped(f->svc);
    f->is_restored = step_is_skipped(f->svc) && m->files_pass == stack->pass &&
                     stack->attempt->phase != STACK_PHASE(DONE);
    f->is_step = item->is_step && (f->is_new || !is_changed);
}

void project_files_read_stacks(struct orch_step *x)
{
    sw_list_each_safe(l, &x->o->unread_project_svcs)
    {
        struct svc_files *f = sw_list_entry(l, struct svc_files, link);
        const struct svc_files was = *f;

        sw_list_del(l);
        read_stack(x, f);
        f->has_outcome &= f->is_step;
        if (f->rank != was.rank || f->is_step != was.is_step || f->is_new != was.is_new ||
            f->is_applying != was.is_applying || f->is_restored != was.is_restored ||
            f->is_left != was.is_left || f->is_kept != was.is_kept)
            wake_users(x->o, f->svc);
    }
}

void project_files_read_step(struct orch_step *x, struct svc *s)
{
    enum dependency_outcome outcome;

    if (s->files == NULL || !s->files->is_step)
        return;
    outcome = s->files->rank == RANK_OTHER ? DEPENDENCY_FAILED : dependency_own_outcome(x, s);
    if (!s->files->has_outcome || outcome != s->files->outcome)
        wake_users(x->o, s);
    s->files->has_outcome = true;
    s->files->outcome = outcome;
}

/* ---- one mount @m of a specification @c of the service @s ------------------------------------ */

/* Return: when the present specification got these files; if its history does not show that, when they were uploaded. */
static uint64_t given_ns(const struct view *v, const struct svc *s, const Swarm__V1__Mount *m)
{
    const Swarm__V1__SecretReference *part = sw_project_part(of_svc(s), m, 1);
    const struct view_object *o = part != NULL ? view_object(v, part->key) : NULL;

    for (size_t i = s->msg->n_spec_history; i-- > 1;) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *before = spec_history_spec(s->msg, i - 1);
        const Swarm__V1__SpecChange *change = s->msg->spec_history[i]->change;

        if (before != NULL && change != NULL &&
            !sw_project_has_files(container_of(before->task), of_svc(s), m))
            return change->time_ns;
    }
    return o != NULL ? view_meta(o->msg)->created_ns : s->msg->meta->created_ns;
}

static bool overrides(const struct view *v, const struct svc *other, const struct svc *s,
                      const Swarm__V1__Mount *m)
{
    const Swarm__V1__ContainerSpec *c = of_svc(other);

    /* A step that a rollback has restored starts no task that would install its files. */
    if (other->files->rank < s->files->rank || step_is_skipped(other) ||
        sw_project_has_files(c, of_svc(s), m))
        return false;
    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *n = c->mounts[i];

        if (sw_project_mounts_overlap(m, n) &&
            (other->files->rank > s->files->rank ||
             (strcmp(m->volume_subpath, n->volume_subpath) == 0 &&
              given_ns(v, other, n) > given_ns(v, s, m))))
            return true;
    }
    return false;
}

static bool is_current(const struct view *v, const struct svc *s, const Swarm__V1__ContainerSpec *c,
                       const Swarm__V1__Mount *m)
{
    const struct sw_list *users = users_of(s, m);

    if (users == NULL)
        return true;
    if (!sw_project_has_files(of_svc(s), c, m))
        return false;
    /* From here on, the mount is that of the service, whose target may differ. */
    m = sw_project_find_mount(of_svc(s), m);
    sw_list_each(l, users)
    {
        if (svc_at(l) != s && overrides(v, svc_at(l), s, m))
            return false;
    }
    return true;
}

static bool has_overlap(const struct view *v, const struct svc *step, const Swarm__V1__Mount *m)
{
    const Swarm__V1__ContainerSpec *c = of_svc(step);

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (sw_project_mounts_overlap(m, c->mounts[i]) &&
            (step->files->rank == RANK_OTHER || is_current(v, step, c, c->mounts[i])))
            return true;
    }
    return false;
}

/* Return: the worst outcome of the steps for which these are earlier files; DEPENDENCY_COMPLETED if there is none.
 * A service outside the revision already runs with the volume's files, so only a step with new ones concerns it. */
static enum dependency_outcome steps_of_mount(const struct view *v, const struct svc *s,
                                              const Swarm__V1__ContainerSpec *c,
                                              const Swarm__V1__Mount *m)
{
    const struct sw_list *users = users_of(s, m);
    enum dependency_outcome worst = DEPENDENCY_COMPLETED;

    if (users == NULL || is_current(v, s, c, m))
        return worst;
    sw_list_each(l, users)
    {
        const struct svc_files *f = svc_at(l)->files;

        if (f->is_step && f->outcome > worst &&
            (f->is_new || !sw_project_has_files(of_svc(s), c, m)) && has_overlap(v, f->svc, m))
            worst = f->outcome;
    }
    return worst;
}

static bool decides(const struct view *v, const struct svc *s, const Swarm__V1__ContainerSpec *c,
                    const Swarm__V1__Mount *m)
{
    return is_current(v, s, c, m) ||
           (s->files->rank != RANK_OTHER && !sw_project_has_files(of_svc(s), c, m) &&
            steps_of_mount(v, s, c, m) >= DEPENDENCY_FAILED);
}

static bool may_run(const struct orch_step *x, const struct view_task *t)
{
    const Swarm__V1__Task *latest = txn_current(x->txn, t->o);

    return latest->desired > TASK(READY) && !slot_is_over(x, t->t);
}

/* True if @m, a mount of @c, would replace files of @t, a task of @step, that are no longer current. */
static bool replaces_files_of(const struct view *v, const struct svc *step,
                              const struct view_task *t, const Swarm__V1__ContainerSpec *c,
                              const Swarm__V1__Mount *m)
{
    const Swarm__V1__ContainerSpec *own = of_task(t);

    for (size_t i = 0; i < own->n_mounts; i++) {
        if (sw_project_mounts_overlap(m, own->mounts[i]) && !sw_project_has_files(own, c, m) &&
            !is_current(v, step, own, own->mounts[i]))
            return true;
    }
    return false;
}

/* Return: a task of a step that the stack has left, which may still run with other files than @m of @e; or NULL. */
static const struct view_task *left_step_at(const struct slot_eval *v, const struct entry *e,
                                            const Swarm__V1__Mount *m)
{
    const struct sw_list *users = users_of(v->svc, m);

    if (users == NULL)
        return NULL;
    sw_list_each(l, users)
    {
        const struct svc *step = svc_at(l);

        if (!step->files->is_left || step == v->svc)
            continue;
        service_each_task(t, view_service(v->x->view, step->key))
        {
            if (may_run(v->x, t) && (e->t->node == 0 || e->t->node == t->t->node) &&
                replaces_files_of(v->x->view, step, t, of_task(e->vt), m))
                return t;
        }
    }
    return NULL;
}

void project_files_decide(struct slot_eval *v)
{
    if (v->svc->files == NULL || steps_beside(v->svc) == STEPS_UNKNOWN)
        return;
    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        const Swarm__V1__ContainerSpec *c = of_task(e->vt);
        SW_CLEANUP(sw_free_ptr) protobuf_c_boolean *all = NULL;
        bool is_same = e->t->n_decides_files == c->n_mounts;
        Swarm__V1__Task *t;

        if (!task_is_live(e->t) || !sw_project_has_mounts(c) ||
            (v->svc->files->is_left && may_run(v->x, e->vt)))
            continue;
        all = sw_calloc(c->n_mounts, sizeof(*all));
        for (size_t i = 0; i < c->n_mounts; i++) {
            all[i] = decides(v->x->view, v->svc, c, c->mounts[i]) &&
                     left_step_at(v, e, c->mounts[i]) == NULL;
            is_same = is_same && all[i] == e->t->decides_files[i];
        }
        if (is_same)
            continue;
        e->t = t = txn_edit_task(v->x->txn, e->vt);
        sw_free(t->decides_files);
        t->decides_files = sw_steal(all);
        t->n_decides_files = c->n_mounts;
    }
}

/* ---- tasks beside a step --------------------------------------------------------------------- */

/* Return: NULL unless it may have a named project volume. */
static struct svc *svc_of(const struct orch_step *x, const struct view_task *t)
{
    struct svc *s = cache_svc(x->o, t->t->service);

    return s != NULL && s->files != NULL ? s : NULL;
}

/* Return: DEPENDENCY_COMPLETED unless @t has earlier files than an unfinished step. */
static enum dependency_outcome steps_of(const struct orch_step *x, const struct view_task *t)
{
    const Swarm__V1__ContainerSpec *c = of_task(t);
    const struct svc *s = svc_of(x, t);
    enum dependency_outcome worst = DEPENDENCY_COMPLETED;

    for (size_t i = 0; s != NULL && i < c->n_mounts; i++) {
        const enum dependency_outcome outcome = steps_of_mount(x->view, s, c, c->mounts[i]);

        worst = SW_MAX(worst, outcome);
    }
    return worst;
}

/* True if the start of @next would change files that @old must not see yet. */
static bool conflicts(const struct orch_step *x, const struct view_task *next,
                      const struct view_task *old)
{
    const Swarm__V1__ContainerSpec *a = of_task(old), *b = of_task(next);
    const struct svc *of_old = svc_of(x, old), *of_next = svc_of(x, next);

    for (size_t i = 0; of_old != NULL && of_next != NULL && i < a->n_mounts; i++) {
        const Swarm__V1__Mount *m = a->mounts[i];

        for (size_t k = 0; k < b->n_mounts; k++) {
            if (sw_project_mounts_overlap(m, b->mounts[k]) && !sw_project_has_files(b, a, m) &&
                (of_next->files->is_new || sw_project_find_mount(b, m) != NULL) &&
                steps_of_mount(x->view, of_old, a, m) != DEPENDENCY_COMPLETED)
                return steps_of(x, next) == DEPENDENCY_COMPLETED;
        }
    }
    return false;
}

/* True if a task of @s must not be stopped and run again. */
static bool must_finish(const struct svc *s)
{
    const Swarm__V1__RestartPolicy *restart = s != NULL ? s->msg->spec->task->restart : NULL;

    return s != NULL && (s->msg->job_status != NULL || s->files->is_step || s->files->is_left ||
                         step_is_skipped(s) ||
                         (s->files->is_kept && restart != NULL &&
                          restart->condition != SWARM__V1__RESTART_POLICY__CONDITION__ANY));
}

static bool must_make_way(const struct slot_eval *v, const struct entry *e)
{
    if (e->t->desired == TASK(READY) || must_finish(v->svc) ||
        steps_of(v->x, e->vt) != DEPENDENCY_PENDING)
        return false;
    if (e->vt->node == NULL || status_state(e->t) < TASK(ASSIGNED))
        return true; /* the scheduler may choose the node of the step */
    node_each_task(t, e->vt->node)
    {
        if (task_is_live(t->t) &&
            (status_reason(t->t) == SW_REASON_FILES_CHANGING || may_run(v->x, t)) &&
            conflicts(v->x, t, e->vt))
            return true;
    }
    return false;
}

/* After a rollback, the step no longer holds back a task that has waited for it, and no earlier task runs in its place. */
static bool is_withdrawn(const struct slot_eval *v, const struct entry *e)
{
    if (e->t->desired != TASK(READY) || sw_project_has_all_files(of_svc(v->svc), of_task(e->vt)))
        return false;
    for (uint32_t i = v->n; i-- > 0;) {
        const struct entry *ran = &v->e[i];

        if (ran->t->status != NULL && ran->t->status->running_ns != 0)
            return ran->t->spec_version < e->t->spec_version &&
                   sw_project_has_all_files(of_svc(v->svc), of_task(ran->vt));
    }
    return false;
}

void project_files_replace(struct slot_eval *v, bool may_create)
{
    struct task_plan plan = { .desired = TASK(READY), .moved = true };

    if (v->svc->files == NULL || steps_beside(v->svc) == STEPS_UNKNOWN)
        return;
    for (struct entry *e = v->e; e < v->e + v->n; e++) {
        const bool withdrawn = task_is_live(e->t) && is_withdrawn(v, e);

        if (!withdrawn && !(task_is_live(e->t) && must_make_way(v, e))) {
            may_create &= !task_is_live(e->t);
            continue;
        }
        slot_desire(v->x, e, TASK(SHUTDOWN));
        plan.replaces = e->vt->o->key;
        plan.spec_version = withdrawn ? 0 : update_restart_version(v, e);
    }
    if (plan.replaces != 0 && may_create)
        slot_create_task(v, plan);
}

bool project_files_await_step(const struct orch_step *x, const struct svc *s)
{
    const enum steps_state state = steps_beside(s);

    if (state != STEPS_UNFINISHED)
        return state == STEPS_UNKNOWN;
    service_each_task(t, view_service(x->view, s->key))
    {
        if (steps_of(x, t) == DEPENDENCY_PENDING)
            return true;
    }
    return false;
}

/* True if @t runs, and has installed its files for all of @m. A service outside the revision does not count: a
 * withdrawn one may have added it, with the files of a step that has failed. */
static bool has_installed(const struct orch_step *x, const struct view_task *t,
                          const Swarm__V1__Mount *m)
{
    const Swarm__V1__ContainerSpec *c = of_task(t);
    const struct svc *s = svc_of(x, t);

    if (s == NULL || s->files->rank == RANK_OTHER)
        return false;
    for (size_t i = 0; i < c->n_mounts && i < t->t->n_decides_files; i++) {
        if (t->t->decides_files[i] && sw_project_mounts_overlap(m, c->mounts[i]) &&
            strlen(c->mounts[i]->volume_subpath) <= strlen(m->volume_subpath))
            /* Task.decides_files may be from before the withdrawal. */
            return status_wanted(t->t) && status_state(t->t) == TASK(RUNNING) &&
                   decides(x->view, s, c, c->mounts[i]);
    }
    return false;
}

/* True if @e would not start with the files that a failed or withdrawn step has left in the volume. */
static bool gets_files(const struct slot_eval *v, const struct entry *e)
{
    const Swarm__V1__ContainerSpec *c = of_task(e->vt);

    for (size_t i = 0; i < c->n_mounts && i < e->t->n_decides_files; i++) {
        bool has_files = e->t->decides_files[i];

        if (!has_files && e->vt->node != NULL && v->svc->files->rank == RANK_OTHER) {
            node_each_task(t, e->vt->node) has_files |= has_installed(v->x, t, c->mounts[i]);
        }
        if (!has_files)
            return false;
    }
    return true;
}

static bool has_prepared_task(const struct view *v, const struct svc *s)
{
    service_each_task(t, view_service(v, s->key))
    {
        if (task_is_live(t->t) && status_state(t->t) >= TASK(READY))
            return true;
    }
    return false;
}

/* A step may depend on @s, so this must not wait until the step could start. */
static bool steps_are_prepared(const struct view *v, const struct svc *s)
{
    const struct user *u;

    for (size_t it = 0; (u = sw_map_next(&s->files->users, &it)) != NULL;) {
        sw_list_each(l, &u->group->users)
        {
            const struct svc_files *f = svc_at(l)->files;

            if (f->is_step && f->outcome == DEPENDENCY_PENDING && !has_prepared_task(v, f->svc))
                return false;
        }
    }
    return true;
}

/* A deploy first removes a service whose volume another one takes. The end of its tasks wakes no other service. */
static bool is_removed_with_other_files(const struct slot_eval *v, const struct entry *e,
                                        const struct view_task *t)
{
    const Swarm__V1__ContainerSpec *a = of_task(t), *b = of_task(e->vt);

    for (size_t i = 0; svc_of(v->x, t) == NULL && i < a->n_mounts; i++) {
        for (size_t k = 0; k < b->n_mounts; k++) {
            if (!sw_project_mounts_overlap(a->mounts[i], b->mounts[k]) ||
                sw_project_has_files(b, a, a->mounts[i]))
                continue;
            cache_wake_slot(v->x->o, v->slot, step_later(v->x->now_ns, REMOVED_POLL_NS));
            return true;
        }
    }
    return false;
}

/* @running is set if @e waits for a task that is not stopped for it. */
static enum sw_task_reason reason_to_wait(const struct slot_eval *v, const struct entry *e,
                                          const struct view_task **running)
{
    const enum dependency_outcome steps = steps_of(v->x, e->vt);
    enum sw_task_reason reason = SW_REASON_NONE;

    if (e->vt->node == NULL || status_state(e->t) < TASK(READY) || steps == DEPENDENCY_PENDING ||
        (steps != DEPENDENCY_COMPLETED && !gets_files(v, e)))
        return SW_REASON_FILES_IN_USE;
    node_each_task(t, e->vt->node)
    {
        if (t == e->vt || !may_run(v->x, t))
            continue;
        if (is_removed_with_other_files(v, e, t))
            return SW_REASON_FILES_IN_USE;
        if (!conflicts(v->x, e->vt, t) && !conflicts(v->x, t, e->vt))
            continue;
        if (steps_of(v->x, t) != DEPENDENCY_PENDING)
            return SW_REASON_FILES_IN_USE;
        if (must_finish(svc_of(v->x, t))) {
            *running = t;
            return SW_REASON_FILES_IN_USE;
        }
        reason = SW_REASON_FILES_CHANGING;
    }
    if (reason != SW_REASON_NONE && !v->svc->files->is_step &&
        !steps_are_prepared(v->x->view, v->svc))
        return SW_REASON_FILES_IN_USE;
    return reason;
}

/* "service stop" refuses a job, and would make the next deploy fail. */
static void describe_wait(const struct view_task *running, char out[WAIT_TEXT_MAX])
{
    if (running == NULL || running->service == NULL || running->node == NULL ||
        status_state(running->t) < TASK(STARTING) || running->t->status->container_id[0] == '\0') {
        (void)snprintf(out, WAIT_TEXT_MAX,
                       "waiting for a step or task that needs other project files");
        return;
    }
    (void)snprintf(out, WAIT_TEXT_MAX,
                   "waiting for the end of %s, which runs with other project files. To end it, run "
                   "\"swarm stop %.12s\" on node %s",
                   running->service->o->name, running->t->status->container_id,
                   view_node_name(running->node));
}

bool project_files_hold(struct slot_eval *v, struct entry *e)
{
    const enum sw_task_reason was = status_reason(e->t);
    const enum steps_state state = steps_beside(v->svc);
    const Swarm__V1__ContainerSpec *c = of_task(e->vt);
    const struct view_task *running = NULL;
    enum sw_task_reason reason = SW_REASON_NONE;
    char text[WAIT_TEXT_MAX];

    if (state == STEPS_UNKNOWN)
        return true;
    for (size_t i = 0; v->svc->files != NULL && running == NULL && i < c->n_mounts; i++)
        running = left_step_at(v, e, c->mounts[i]);
    if (running != NULL)
        reason = SW_REASON_FILES_IN_USE;
    else if (state == STEPS_UNFINISHED)
        reason = reason_to_wait(v, e, &running);
    else if (state == STEPS_RESTORED && v->svc->files->rank == RANK_OTHER && !gets_files(v, e))
        reason = SW_REASON_FILES_IN_USE; /* the volume may still have the withdrawn files */
    if (reason != SW_REASON_NONE) {
        v->svc->files->is_held = true;
        describe_wait(running, text);
    }
    if (reason == SW_REASON_FILES_CHANGING)
        slot_set_reason(v, e, reason, "waiting for the tasks with earlier files to stop");
    else if (reason == SW_REASON_FILES_IN_USE)
        slot_set_reason(v, e, reason, text);
    else if (was == SW_REASON_FILES_CHANGING || was == SW_REASON_FILES_IN_USE)
        slot_set_reason(v, e, SW_REASON_NONE, "");
    return reason != SW_REASON_NONE;
}
