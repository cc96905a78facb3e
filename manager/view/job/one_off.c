/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/job/one_off.h"

#include <string.h>

#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/project/mount.h"
#include "common/rules/service/backup.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/service/project_labels.h"
#include "manager/view/each.h"
#include "manager/view/exclusive.h"
#include "manager/view/job/cron_history.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

void one_off_request_fini(struct one_off_request *r)
{
    sw_strs_fini(&r->entrypoint);
    sw_strs_fini(&r->args);
    sw_strs_fini(&r->env);
    sw_free(r->user);
    sw_free(r->dir);
}

/* ---- the specification ----------------------------------------------------------------------- */

/* These would bring it requests, make it wait, or run a backup's commands in a container without the server. */
static void drop_labels(size_t *n, Swarm__V1__Label **labels)
{
    static const char *const prefixes[] = { "traefik.",
                                            "swarm.route",
                                            SW_LABEL_DEPENDS_ON,
                                            SW_LABEL_LISTEN_TIMEOUT,
                                            SW_LABEL_BACKUP_BEFORE,
                                            SW_LABEL_BACKUP_AFTER,
                                            SW_LABEL_BACKUP_ARCHIVE };
    size_t kept = 0;

    for (size_t i = 0; i < *n; i++) {
        bool drops = false;

        for (size_t k = 0; k < SW_ARRAY_LEN(prefixes); k++)
            drops |= strncmp(labels[i]->key, prefixes[k], strlen(prefixes[k])) == 0;
        if (drops)
            pb_free(labels[i]);
        else
            labels[kept++] = labels[i];
    }
    *n = kept;
}

/* The name of the service must lead to the service, as in "pg_dump -h db". */
static void drop_own_names(Swarm__V1__ContainerSpec *c)
{
    size_t kept = 0;

    for (size_t i = 0; i < c->n_hosts; i++) {
        if (strncmp(c->hosts[i], SW_HOST_SELF " ", sizeof(SW_HOST_SELF)) == 0)
            sw_free(c->hosts[i]);
        else
            c->hosts[kept++] = c->hosts[i];
    }
    c->n_hosts = kept;
}

static void set_strings(size_t *n, char ***list, const struct sw_strs *from)
{
    while (*n > 0)
        sw_free((*list)[--*n]);
    for (size_t i = 0; i < from->n; i++)
        pb_add(n, list, sw_strdup(from->v[i]));
}

/* The variables of a service are templates, but these are not. */
static void set_variable(Swarm__V1__ContainerSpec *c, const char *pair)
{
    struct sw_buf text = SW_BUF_INIT;
    size_t kept = 0;

    for (size_t i = 0; i < c->n_env; i++) {
        if (strncmp(c->env[i], pair, strcspn(pair, "=") + 1) == 0)
            sw_free(c->env[i]);
        else
            c->env[kept++] = c->env[i];
    }
    c->n_env = kept;
    for (const char *braces; (braces = strstr(pair, "{{")) != NULL; pair = braces + 2)
        sw_buf_printf(&text, "%.*s{{\"{{\"}}", (int)(braces - pair), pair);
    pb_add(&c->n_env, &c->env, sw_asprintf("%s%s", sw_buf_str(&text), pair));
    sw_buf_fini(&text);
}

static void set_process(Swarm__V1__ContainerSpec *c, const struct one_off_request *r)
{
    if (r->entrypoint.n > 0)
        set_strings(&c->n_command, &c->command, &r->entrypoint);
    set_strings(&c->n_args, &c->args, &r->args);
    for (size_t i = 0; i < r->env.n; i++)
        set_variable(c, r->env.v[i]);
    if (r->user[0] != '\0')
        pb_set_string(&c->user, r->user);
    if (r->dir[0] != '\0')
        pb_set_string(&c->dir, r->dir);
    c->tty = r->tty;
    c->open_stdin = r->open_stdin;
}

static Swarm__V1__TaskSpec *new_spec(const Swarm__V1__TaskSpec *of, const struct one_off_request *r)
{
    Swarm__V1__TaskSpec *spec = pb_clone(of);
    Swarm__V1__ContainerSpec *c = spec->container;

    set_process(c, r);
    drop_labels(&c->n_labels, c->labels);
    drop_own_names(c);
    pb_free(c->health);
    c->health = pb_new(&swarm__v1__health_config__descriptor);
    pb_add(&c->health->n_test, &c->health->test, sw_strdup("NONE"));
    for (size_t i = 0; i < spec->n_networks; i++)
        set_strings(&spec->networks[i]->n_aliases, &spec->networks[i]->aliases,
                    &(struct sw_strs){ 0 });
    /* The replica has these, also while it crashes. */
    if (spec->resources != NULL)
        pb_free(sw_steal(spec->resources->reservations));
    /* The output may be a dump of the data. */
    pb_free(spec->log_driver);
    spec->log_driver = pb_new(&swarm__v1__log_driver__descriptor);
    pb_set_string(&spec->log_driver->name, "none");
    return spec;
}

/* The tasks of the service decide which files a project volume has, as during an update that waits. */
static void keep_project_files(Swarm__V1__Task *t)
{
    const Swarm__V1__ContainerSpec *c = t->origin->spec->container;

    if (!sw_project_has_mounts(c))
        return;
    t->n_decides_files = c->n_mounts;
    t->decides_files = sw_calloc(c->n_mounts, sizeof(*t->decides_files));
    for (size_t i = 0; i < c->n_mounts; i++)
        t->decides_files[i] = !sw_project_mount_is_named(c->mounts[i]);
}

/* ---- the replica ----------------------------------------------------------------------------- */

/* Return: the newest task that has had a node, of the requested or else the lowest slot; or NULL. */
static const Swarm__V1__Task *find_last_task(const struct view_service *s,
                                             const struct one_off_request *r)
{
    const Swarm__V1__Task *last = NULL;

    service_each_task(t, s)
    {
        if (t->node == NULL || t->t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE ||
            (r->slot != 0 && t->t->slot != r->slot) || (r->node != 0 && t->t->node != r->node))
            continue;
        if (last == NULL || t->t->slot < last->slot ||
            (t->t->slot == last->slot && (task_is_live(t->t) || !task_is_live(last))))
            last = t->t;
    }
    return last;
}

/* Return: the last task of the lowest slot that is on @node, or NULL. A slot that has left @node has its data elsewhere. */
static const Swarm__V1__Task *find_slot_on_node(const struct view_service *s, uint64_t node)
{
    const Swarm__V1__Task *found = NULL;

    service_each_task(task, s)
    {
        const Swarm__V1__Task *t = task->t;

        if (t->node == node && (found == NULL || t->slot < found->slot) &&
            find_last_task(s, &(struct one_off_request){ .slot = t->slot }) == t)
            found = t;
    }
    return found;
}

static bool has_several_completions(const Swarm__V1__ServiceSpec *spec)
{
    return mode_is_replicated_job(spec) && spec->replicated_job->total_completions > 1;
}

/* True while a task of the replicated job @s may run, or its run has slots left. */
static bool has_unfinished_run(const struct view_service *s)
{
    SW_CLEANUP(sw_map_fini) struct sw_map slots = { 0 };

    sw_list_each(l, &s->tasks)
    {
        struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if ((status_wanted(t->t) || t->t->lease != NULL) &&
            status_state(t->t) != SWARM__V1__TASK_STATE__TASK_COMPLETE)
            return true;
        if (s->s->job_status != NULL && t->t->job_iteration == s->s->job_status->iteration)
            sw_map_set(&slots, t->t->slot + 1, t);
    }
    if (s->s->cron != NULL)
        return cron_history_running(s->s->cron) > 0;
    return s->s->stopped_ns == 0 && slots.len > 0 &&
           slots.len < s->s->spec->replicated_job->total_completions;
}

/* A lease covers one slot. That makes the command safe, and this only keeps the user from waiting for a task that
 * does not end. But a job with several completions goes on to other slots, which the lease does not stop.
 */
static int check_exclusive(const struct view *v, const struct view_service *s,
                           const Swarm__V1__Task *new, struct sw_err *err)
{
    const Swarm__V1__OneOff *own = one_off_of(new);
    const bool any_slot = has_several_completions(s->s->spec);

    if (any_slot && has_unfinished_run(s))
        return sw_err_set(err, SW_E_CONFLICT,
                          "job %s is exclusive, and the command would be a second writer: "
                          "wait for the run to end, or use \"service stop\" first",
                          s->s->spec->annotations->name);
    view_each_task(t, v)
    {
        const Swarm__V1__OneOff *other = one_off_of(t->t);

        if ((other != NULL ? other->service : t->t->service) != s->o->key || !task_is_live(t->t) ||
            status_state(t->t) < SWARM__V1__TASK_STATE__TASK_STARTING ||
            (own->is_global ? t->t->node != own->node : !any_slot && t->t->slot != new->slot))
            continue;
        return sw_err_set(err, SW_E_CONFLICT,
                          "service %s is exclusive, and the command would be a second writer "
                          "beside task %.12s: %s",
                          s->s->spec->annotations->name, t->o->id,
                          other != NULL ? "wait for that command to end"
                                        : "use \"service exec\", or \"service stop\" first");
    }
    return 0;
}

int one_off_create(struct txn *x, const struct view *v, const struct view_service *s,
                   const struct one_off_request *r, char id[SW_ID_CHARS + 1], struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Task *t = pb_new(&swarm__v1__task__descriptor);
    Swarm__V1__TaskOrigin *o = t->origin = pb_new(&swarm__v1__task_origin__descriptor);
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    const Swarm__V1__Task *last = r->node != 0 && !mode_is_global(spec)
                                      ? find_slot_on_node(s, r->node)
                                      : find_last_task(s, r);
    struct sw_id binary;

    if (last == NULL && (r->node != 0 || r->slot > mode_replicas(spec)))
        return sw_err_set(err, SW_E_NOT_FOUND, "service %s has no such replica",
                          spec->annotations->name);
    pb_set_bytes(&o->service_id, s->s->meta->id.data, s->s->meta->id.len);
    o->annotations = pb_clone(spec->annotations);
    drop_labels(&o->annotations->n_labels, o->annotations->labels);
    o->spec = new_spec(spec->task, r);
    o->one_off = pb_new(&swarm__v1__one_off__descriptor);
    o->one_off->service = s->o->key;
    o->one_off->node = last != NULL ? last->node : 0;
    o->one_off->is_global = mode_is_global(spec);
    t->slot = last != NULL ? last->slot : SW_MAX(r->slot, (uint64_t)mode_is_replicated(spec));
    /* Only the lease of slot 0 keeps the next run from starting. */
    if (exclusive_service(s->s) && has_several_completions(spec) && exclusive_has_one_task(spec)) {
        if (r->slot != 0 || r->node != 0)
            return sw_err_set(
                err, SW_E_CONFLICT,
                "job %s is exclusive, and its next run could write beside a command in "
                "this slot: omit the number or the node",
                spec->annotations->name);
        t->slot = 0;
    }
    t->desired = SWARM__V1__TASK_STATE__TASK_RUNNING;
    t->service = txn_next_key(x);
    keep_project_files(t);
    status_write(t, SWARM__V1__TASK_STATE__TASK_NEW, view_time(v), "created", "");
    if (exclusive_service(s->s) && check_exclusive(v, s, t, err) < 0)
        return err->code;
    (void)txn_create(x, VIEW_TASK, t);
    memcpy(binary.b, sw_steal(t)->meta->id.data, sizeof(binary.b));
    sw_id_format(&binary, id);
    return 0;
}
