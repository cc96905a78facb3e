/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/project/mount.h"
#include "common/rules/host_ip.h"
#include "common/rules/limit.h"
#include "common/rules/predefined.h"
#include "manager/api/control/host_ip.h"
#include "manager/api/control/host_options.h"
#include "manager/api/control/label_settings.h"
#include "manager/api/control/names.h"
#include "manager/api/control/port_index.h"
#include "manager/api/control/put.h"
#include "manager/api/control/refusals.h"
#include "manager/api/control/replicated/mounts.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/api/control/rollback.h"
#include "manager/api/control/rotate.h"
#include "manager/api/control/submit.h"
#include "manager/api/control/volume_warnings.h"
#include "manager/https/policy/labels.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/service/autoscaler/policy.h"
#include "manager/service/exclusive/labels.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/view/cron_job.h"
#include "manager/view/network/static_vip.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_compare.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/port_handover.h"
#include "manager/view/stack/stack.h"
#include "manager/view/update/attempt.h"
#include "manager/view/update/creation.h"
#include "manager/view/view.h"
#include "manager/volume/rename.h"
#include "proto/pb.h"

#define INVALID   "rpc error: code = InvalidArgument desc = "
#define PEER_PORT 7946 /* every swarmd: image transfers */

/* ---- against the cluster --------------------------------------------------------------------- */

static int resolve_networks(struct control *c, Swarm__V1__TaskSpec *t, struct sw_err *err)
{
    for (size_t i = 0; i < t->n_networks; i++) {
        const struct sw_predefined *own = sw_predefined_find(t->networks[i]->target);
        const char *target = own != NULL ? own->name : t->networks[i]->target;
        const Swarm__V1__Network *net;
        struct view_object *o;

        if (view_find(c->view, VIEW_NETWORK, target, &o, err) < 0)
            return sw_err_set(err, SW_E_NOT_FOUND, "network %s not found", t->networks[i]->target);
        net = o->msg;
        if (net->spec->ingress)
            return sw_err_set(err, SW_E_INVALID,
                              INVALID
                              "Service cannot be explicitly attached to the ingress network "
                              "\"%s\"",
                              net->spec->annotations->name);
        t->networks[i]->network = o->key;
        pb_set_string(&t->networks[i]->target, o->id);
    }
    return 0;
}

/* Docker accepts such a service and then rejects each of its tasks; we refuse the service, with the same
 * messages. */
int control_check_exclusive_network(const struct view *v, const Swarm__V1__ServiceSpec *s,
                                    struct sw_err *err)
{
    const Swarm__V1__TaskSpec *t = s->task;
    const char *with =
        endpoint_needs_ingress(s->endpoint) ? "a port published in ingress mode" : NULL;

    for (size_t i = 1; i < t->n_networks; i++) {
        if (t->networks[i]->network != t->networks[0]->network)
            with = "another network";
    }
    for (size_t i = 0; with != NULL && i < t->n_networks; i++) {
        const Swarm__V1__Network *n = view_network(v, t->networks[i]->network);
        const char *driver = n != NULL ? n->spec->driver : "";

        if (strcmp(driver, "host") == 0)
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "container cannot be disconnected from host network or "
                                      "connected to host network: the service has %s, too",
                              with);
        if (strcmp(driver, "null") == 0)
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "container cannot be connected to multiple networks with one "
                                      "of the networks in private (none) mode: the service has %s, "
                                      "too",
                              with);
    }
    return 0;
}

static int resolve_secrets(struct control *c, Swarm__V1__ContainerSpec *s, struct sw_err *err)
{
    for (size_t i = 0; i < s->n_secrets; i++) {
        struct view_object *o = view_by_id(c->view, VIEW_SECRET, s->secrets[i]->id);

        if (o == NULL && sw_project_is_part(s->secrets[i]))
            return sw_err_set(err, SW_E_INVALID,
                              "the project's files of this version are no longer stored; run "
                              "\"swarm deploy\" in a directory that has them");
        if (o == NULL || strcasecmp(o->name, s->secrets[i]->name) != 0)
            return sw_err_set(err, SW_E_INVALID, INVALID "secret not found: %s",
                              s->secrets[i]->name);
        s->secrets[i]->key = o->key;
    }
    for (size_t i = 0; i < s->n_configs; i++) {
        struct view_object *o = view_by_id(c->view, VIEW_CONFIG, s->configs[i]->id);

        if (o == NULL || strcasecmp(o->name, s->configs[i]->name) != 0)
            return sw_err_set(err, SW_E_INVALID, INVALID "config not found: %s",
                              s->configs[i]->name);
        s->configs[i]->key = o->key;
    }
    return 0;
}

static const char *ingress_clash(const Swarm__V1__PortConfig *want,
                                 const Swarm__V1__PortConfig *have)
{
    if (!stack_ports_clash(want, have))
        return NULL;
    return have->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS ? "an ingress" : "a host-published";
}

static int check_port_of(const Swarm__V1__PortConfig *want, const struct view_object *other,
                         struct sw_err *err)
{
    const Swarm__V1__Service *s = other->msg;
    Swarm__V1__PortConfig **ports;
    size_t n = port_index_ports(s, &ports);

    for (size_t i = 0; i < n; i++) {
        const char *how = ingress_clash(want, ports[i]);

        if (how != NULL && proxy_service_protect(s, &(struct sw_err){ 0 }) < 0)
            return sw_err_set(
                err, SW_E_INVALID,
                INVALID
                "port '%u' is already in use by service '%s', the HTTPS proxy; remove the port, "
                "and give "
                "the service the label swarm.route=HOST,port=%u (in a file, under deploy.labels)",
                want->published, s->spec->annotations->name, want->target);
        if (how != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              INVALID
                              "port '%u' is already in use by service '%s' (%s) as %s port%s%s",
                              want->published, s->spec->annotations->name, other->id, how,
                              ports[i]->host_ip[0] != '\0' ? " on " : "", ports[i]->host_ip);
    }
    return 0;
}

/* Unencrypted overlay networks use the port after the data path port. */
static bool is_data_port(const Swarm__V1__Cluster *cluster, uint32_t port)
{
    return port == cluster->data_path_port || port == cluster->data_path_port + 1;
}

/* Return: true if @service already publishes @p. A service that got a reserved port under an
 * earlier version can then still be updated. */
static bool has_port(const struct view_object *service, const Swarm__V1__PortConfig *p)
{
    const Swarm__V1__Service *s = service != NULL ? service->msg : NULL;
    const Swarm__V1__EndpointSpec *e = s != NULL ? s->spec->endpoint : NULL;

    for (size_t i = 0; e != NULL && i < e->n_ports; i++)
        if (e->ports[i]->published == p->published && e->ports[i]->protocol == p->protocol)
            return true;
    return false;
}

/* What a node itself uses that port for; NULL: nothing. */
static const char *own_use(const struct control *c, const Swarm__V1__PortConfig *p)
{
    const Swarm__V1__Cluster *cluster = view_cluster(c->view);

    if (p->published == 0)
        return NULL;
    if (p->protocol == SWARM__V1__PORT_CONFIG__PROTOCOL__UDP)
        return cluster != NULL && is_data_port(cluster, p->published) ? "overlay networks" : NULL;
    if (p->protocol != SWARM__V1__PORT_CONFIG__PROTOCOL__TCP)
        return NULL;
    if (p->published == PEER_PORT || port_index_is_listening(c->ports, PORT_OF_NODES, p->published))
        return "its nodes";
    return port_index_is_listening(c->ports, PORT_OF_MANAGERS, p->published) ? "its managers"
                                                                             : NULL;
}

/* The mesh takes a published port away from whoever listens on it, on every node. Were it one of
 * ours, the nodes would lose their managers, and managers each other, with no way back. (Docker
 * lets it happen.) */
static int check_own_ports(const struct control *c, const Swarm__V1__EndpointSpec *want,
                           uint64_t self, struct sw_err *err)
{
    for (size_t i = 0; i < want->n_ports; i++) {
        const char *use = own_use(c, want->ports[i]);

        if (use != NULL && !has_port(view_object(c->view, self), want->ports[i]))
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "port '%u' is already in use by the swarm itself, for %s",
                              want->ports[i]->published, use);
    }
    return 0;
}

int control_check_ports(struct control *c, const Swarm__V1__EndpointSpec *want, uint64_t self,
                        const char *stack, struct sw_err *err)
{
    if (want == NULL || want->n_ports == 0)
        return 0;
    port_index_update(&c->ports, c->view);
    if (check_own_ports(c, want, self, err) < 0)
        return err->code;
    for (size_t i = 0; i < want->n_ports; i++) {
        const uint64_t *keys;
        size_t n = port_index_services(c->ports, want->ports[i], &keys);

        for (size_t k = 0; k < n; k++) {
            const struct view_object *other = view_object(c->view, keys[k]);

            if (keys[k] != self && !stack_owns(stack, view_annotations(VIEW_SERVICE, other->msg)) &&
                check_port_of(want->ports[i], other, err) < 0)
                return err->code;
        }
    }
    return 0;
}

void control_fini(struct control *c)
{
    port_index_free(sw_steal(c->ports));
}

static int check_ingress(const struct control *c, const Swarm__V1__ServiceSpec *spec,
                         struct sw_err *err)
{
    if (!endpoint_needs_ingress(spec->endpoint) || control_ingress(c->view) != NULL)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "rpc error: code = FailedPrecondition desc = service needs ingress network, "
                      "but no ingress network is present");
}

static size_t count_networks(const Swarm__V1__ServiceSpec *spec)
{
    return spec->task->n_networks + endpoint_needs_ingress(spec->endpoint);
}

/* @was: may be NULL. A stored service that has too many can still be changed, unless it gets more. */
static int check_network_count(const Swarm__V1__ServiceSpec *spec,
                               const Swarm__V1__ServiceSpec *was, struct sw_err *err)
{
    const size_t n = count_networks(spec);

    if (n <= SW_NETWORKS_MAX || (was != nullptr && n <= count_networks(was)))
        return 0;
    return sw_err_set(err, SW_E_INVALID, "the service has %zu networks%s, and the limit is %d", n,
                      n > spec->task->n_networks ? ", including ingress for its ports and routes"
                                                 : "",
                      SW_NETWORKS_MAX);
}

int control_check_service(struct control *c, Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__ServiceSpec *was, uint64_t self, const char *stack,
                          struct sw_err *err)
{
    int r = control_validate_service(spec, was, err);

    if (r < 0)
        return r;
    label_settings_drop_cycles(c->view, spec, was);
    host_options_resolve(spec);
    replicated_mounts_resolve(c->view, spec, was, NULL);
    exclusive_resolve(c->view, spec);
    r = resolve_networks(c, spec->task, err);
    route_labels_resolve(c->view, spec, was);
    if (r == 0)
        r = control_check_exclusive_network(c->view, spec, err);
    if (r == 0)
        r = check_ingress(c, spec, err);
    if (r == 0)
        r = check_network_count(spec, was, err);
    if (r == 0)
        r = volume_check_options(c->view, spec, was, err);
    if (r == 0)
        r = control_check_ports(c, spec->endpoint, self, stack, err);
    if (r == 0 && stack == NULL) /* a stack was checked as a whole */
        r = static_vips_check(c->view, spec, view_service(c->view, self), err);
    if (r == 0)
        r = resolve_secrets(c, spec->task->container, err);
    return r;
}

/* ---- create ---------------------------------------------------------------------------------- */

#define NAME_TRIES 16

/* A service whose user gave no name gets one, as with Docker's daemon. */
static void give_name(struct control *c, Swarm__V1__ServiceSpec *spec)
{
    const struct txn_random *rnd = proposer_random();
    char name[NAME_MADE_MAX];

    if (spec->annotations == NULL)
        spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    if (spec->annotations->name[0] != '\0')
        return;
    for (unsigned i = 0; i < NAME_TRIES; i++) {
        uint32_t random;

        rnd->fill(rnd->arg, &random, sizeof(random));
        name_make(random, i, name);
        if (view_by_name(c->view, VIEW_SERVICE, name) == NULL)
            break; /* else the last one is refused as any other that is taken */
    }
    pb_set_string(&spec->annotations->name, name);
}

Swarm__V1__Service *control_new_service(const struct view *v, Swarm__V1__ServiceSpec *spec,
                                        const struct control_origin *by)
{
    Swarm__V1__Service *s = pb_new(&swarm__v1__service__descriptor);

    if (by->author != NULL)
        pb_set_string(&s->created_by, by->author);
    s->spec = spec;
    s->spec_version = 1;
    s->spec_base = 1; /* below every version a client can have read of it */
    autoscale_keep_count(spec, spec);
    if (mode_is_job(spec)) {
        s->job_status = pb_new(&swarm__v1__job_status__descriptor);
        cron_job_respecify(s, NULL, sw_now_ns());
        if (s->cron == NULL)
            s->job_status->last_execution_ns = (uint64_t)sw_now_ns();
    }
    creation_begin(s, sw_now_ns());
    rename_begin(v, s, (struct rename_file){ by->dropped, by->deploy });
    return s;
}

int control_service_create(struct control *c, Swarm__V1__ServiceSpec *spec,
                           const struct control_origin *by, control_done *done, void *arg,
                           struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *owned = spec;
    int r;

    give_name(c, spec);
    r = host_ip_resolve(spec, NULL, err);
    if (r == 0)
        r = control_check_service(c, spec, NULL, 0, NULL, err);
    if (r == 0)
        r = exclusive_check_order(c->view, spec, NULL, err);
    if (r == 0)
        r = host_ip_decide(c->view, spec, NULL, false, err);
    if (r == 0)
        rotate_settle(c->view, NULL, spec->task);
    if (r < 0)
        return r;
    if (view_by_name(c->view, VIEW_SERVICE, spec->annotations->name) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "rpc error: code = AlreadyExists desc = name conflicts with an existing "
                          "object: service %s already exists",
                          spec->annotations->name);
    return control_create(c, VIEW_SERVICE, control_new_service(c->view, sw_steal(owned), by), done,
                          arg, err);
}

/* ---- update ---------------------------------------------------------------------------------- */

/* True if @next asks for the same as @current. A client that does not resolve the image again, as
 * with "--resolve-image changed", omits the platforms that it sent the first time. */
static bool is_repeated(const Swarm__V1__ServiceSpec *current, const Swarm__V1__ServiceSpec *next)
{
    Swarm__V1__ServiceSpec spec = *current;
    Swarm__V1__TaskSpec task = *current->task;
    Swarm__V1__Placement placement;

    if (task.placement != NULL &&
        (next->task->placement == NULL || next->task->placement->n_platforms == 0)) {
        placement = *task.placement;
        placement.n_platforms = 0;
        task.placement = &placement;
        spec.task = &task;
    }
    return spec_same_but_replicas(&spec, next) &&
           (!mode_is_replicated(next) ||
            next->replicated->replicas == current->replicated->replicas);
}

/* Clients take "rollback_completed" for a failure of their own request, so no update keeps it.
 * Docker's client takes "completed" for a success without checking the tasks. */
static bool keeps_status(const struct view_service *s, const Swarm__V1__ServiceSpec *next,
                         bool repeated)
{
    const Swarm__V1__UpdateStatus *u = s->s->update_status;

    if (u == NULL)
        return false;
    if (creation_is_pending(s->s))
        return !mode_is_job(next) && (repeated || spec_same_tasks(s->s->spec, next));
    if (u->state == SWARM__V1__UPDATE_STATUS__STATE__UPDATING ||
        u->state == SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED)
        return repeated || spec_same_tasks(s->s->spec, next);
    if (repeated && u->state == SWARM__V1__UPDATE_STATUS__STATE__COMPLETED)
        return s->s->stopped_ns != 0 || update_attempt_is_stable(s, (uint64_t)sw_now_ns());
    return repeated && u->awaits_promotion;
}

/* @next (owned) becomes the specification of @s, a copy of @was. */
static void replace_spec(Swarm__V1__Service *s, const Swarm__V1__Service *was,
                         Swarm__V1__ServiceSpec *next, bool repeated)
{
    rollout_keep_version(s);
    if (repeated) {
        pb_free(s->spec);
    } else {
        pb_free(s->previous_spec);
        s->previous_spec = s->spec;
        s->previous_spec_version = s->spec_version;
    }
    s->spec = next;
    s->spec_version++;
    s->repeated_version = repeated ? s->spec_version : 0;
    if (s->job_status != NULL)
        cron_job_respecify(s, was->spec, sw_now_ns());
    if (s->job_status != NULL && mode_is_job(next) && s->cron == NULL) {
        s->job_status->iteration++;
        s->job_status->last_execution_ns = (uint64_t)sw_now_ns();
    }
}

/* A stopped service has nothing to update. Its status says so, because "docker service update" would
 * otherwise wait for its tasks. */
static void set_first_status(Swarm__V1__Service *s, bool rollback)
{
    bool stopped = s->stopped_ns != 0 && s->job_status == NULL;
    Swarm__V1__UpdateStatus *u;

    if (s->update_status != NULL || (!stopped && !rollback))
        return;
    u = s->update_status = pb_new(&swarm__v1__update_status__descriptor);
    u->state = stopped ? SWARM__V1__UPDATE_STATUS__STATE__COMPLETED
                       : SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_STARTED;
    u->started_ns = (uint64_t)sw_now_ns();
    u->completed_ns = stopped ? u->started_ns : 0;
    pb_set_string(&u->message, stopped ? "update completed; the service is stopped"
                                       : "manually requested rollback");
}

Swarm__V1__Service *control_respecify(struct txn *x, const struct view_service *s,
                                      Swarm__V1__ServiceSpec *next,
                                      const Swarm__V1__SpecChange *change)
{
    Swarm__V1__Service *copy = txn_edit_service(x, s);
    Swarm__V1__SpecChange dated = *change;
    bool rollback = change->action == SPEC_ACTION(ROLLBACK);
    bool repeated = change->action == SPEC_ACTION(UPDATE) && is_repeated(s->s->spec, next);
    bool runs_again = (mode_is_job(next) && s->s->cron == NULL) || update_attempt_has_failed(s->s);

    copy->spec_base = s->s->meta->version;
    if (rollback || !keeps_status(s, next, repeated)) {
        update_attempt_close(copy);
        pb_free(sw_steal(copy->update_status));
    }
    set_first_status(copy, rollback);
    /* As in Docker, a rollback succeeds after any update. */
    if (repeated && copy->previous_spec == NULL) {
        spec_history_complete(copy);
        copy->previous_spec = pb_clone(next);
        copy->previous_spec_version = copy->spec_version;
    }
    /* A repeated request is still stored if it has new registry credentials, for example. */
    if (repeated && !runs_again && pb_equal(s->s->spec, next)) {
        copy->repeated_version = copy->spec_version;
        pb_free(next);
        return copy;
    }
    if (next->task->force_update != s->s->spec->task->force_update)
        copy->restarts = change->action == SPEC_ACTION(RESTART) ? s->s->restarts + 1 : 0;
    replace_spec(copy, s->s, next, repeated);
    dated.time_ns = (uint64_t)sw_now_ns();
    rollout_record(copy, s, &dated);
    /* The deadline starts again, because there may be no task for an update to replace. */
    if (creation_is_pending(s->s) || creation_has_failed(s->s))
        creation_begin(copy, sw_now_ns());
    if (repeated && s->s->promoted_version == s->s->spec_version)
        copy->promoted_version = copy->spec_version;
    return copy;
}

void control_skip_run(Swarm__V1__Service *edit, const Swarm__V1__Service *was)
{
    edit->skipped_version = edit->spec_version;
    pb_free(sw_steal(edit->update_status));
    if (was != NULL && was->job_status != NULL) {
        pb_free(edit->job_status);
        edit->job_status = pb_clone(was->job_status);
    }
}

/* A bare name that is posted again, to scale or to set a label, goes on to mean the image it meant:
 * else whatever was loaded meanwhile would replace all tasks. A forced update asks for that. */
static void keep_digest(const Swarm__V1__TaskSpec *old, Swarm__V1__TaskSpec *next)
{
    if (old->container->image_digest[0] == '\0' || old->force_update != next->force_update ||
        strcmp(old->container->image, next->container->image) != 0)
        return;
    pb_set_string(&next->container->image_digest, old->container->image_digest);
}

/* An update without registry credentials keeps the stored ones. */
static void keep_auth(const Swarm__V1__ServiceSpec *old, Swarm__V1__ServiceSpec *next)
{
    if (next->registry_auth[0] == '\0')
        pb_set_string(&next->registry_auth, old->registry_auth);
}

static int check_update(const Swarm__V1__Service *s, const Swarm__V1__ServiceSpec *next,
                        struct sw_err *err)
{
    if (strcmp(s->spec->annotations->name, next->annotations->name) != 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "rpc error: code = Unimplemented desc = renaming services is not "
                          "supported");
    if (s->spec->mode_case != next->mode_case)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "rpc error: code = Unimplemented desc = service mode change is not "
                          "allowed");
    return 0;
}

static bool is_ignored_in(const Swarm__V1__ContainerSpec *c, const Swarm__V1__Mount *m)
{
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *old = c->mounts[i];

        if (!old->subpath_enabled && strcmp(old->volume_subpath, m->volume_subpath) == 0 &&
            strcmp(old->source, m->source) == 0 && strcmp(old->target, m->target) == 0)
            return true;
    }
    return false;
}

/* Disable each subpath of @next that @current has too and does not apply.
 * The first release stored a subpath and mounted the whole volume, and an unrelated update must not
 * hide the files of such a service. */
static void mount_options_inherit(Swarm__V1__ServiceSpec *next,
                                  const Swarm__V1__ServiceSpec *current)
{
    const Swarm__V1__ContainerSpec *c = next->task != NULL ? next->task->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++)
        if (c->mounts[i]->subpath_enabled && is_ignored_in(current->task->container, c->mounts[i]))
            c->mounts[i]->subpath_enabled = false;
}

/* An update without a mode keeps the current mode and number of replicas. */
static void keep_mode(const Swarm__V1__ServiceSpec *old, Swarm__V1__ServiceSpec *next)
{
    if (next->mode_case != SWARM__V1__SERVICE_SPEC__MODE__NOT_SET ||
        old->mode_case == SWARM__V1__SERVICE_SPEC__MODE__NOT_SET)
        return;
    /* all members of the union are message pointers */
    next->replicated = pb_clone(old->replicated);
    next->mode_case = old->mode_case;
}

struct update {
    uint64_t version; /* that the user saw */
    bool rollback;
    Swarm__V1__ServiceSpec *spec;
    uint64_t to;
    char *author;
    char *dropped;
    uint64_t deploy;
    bool only_scales;
};

static void update_free(void *op)
{
    struct update *u = op;

    pb_free(u->spec);
    sw_free(u->author);
    sw_free(u->dropped);
    sw_free(u);
}

/* The specification that @u asks for. @out: returned, pb_free(). */
static int requested_spec(const struct update *u, const struct view_object *o,
                          Swarm__V1__ServiceSpec **out, struct sw_err *err)
{
    const Swarm__V1__Service *s = o->msg;
    int r = proxy_service_protect(s, err);

    if (r < 0)
        return r;
    if (u->to != 0)
        return spec_history_find(s, u->to, out, err);
    r = control_spec_version(o, u->version, s->spec_base, err);
    if (r < 0)
        return r;
    if (u->rollback && s->previous_spec == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "rpc error: code = FailedPrecondition desc = service %s does not have "
                          "a previous spec",
                          o->id);
    *out = pb_clone(u->rollback ? s->previous_spec : u->spec);
    return 0;
}

/* Checks @next as an update of @was, and fills in what it inherits. */
static int complete_update(struct control *c, const Swarm__V1__Service *was, uint64_t key,
                           Swarm__V1__ServiceSpec *next, struct sw_err *err)
{
    bool is_deploy = host_ip_is_deploy(next);
    int r;

    keep_mode(was->spec, next);
    mount_options_inherit(next, was->spec);
    r = host_ip_resolve(next, was->spec, err);
    if (r == 0)
        r = control_check_service(c, next, was->spec, key, NULL, err);
    if (r == 0)
        r = check_update(was, next, err);
    if (r == 0)
        keep_digest(was->spec->task, next->task);
    if (r == 0)
        rotate_settle(c->view, was, next->task);
    if (r == 0)
        r = exclusive_check_order(c->view, next, was->spec, err);
    return r == 0 ? host_ip_decide(c->view, next, was->spec, is_deploy, err) : r;
}

/* What an update takes from the specification @was. */
static void inherit(const Swarm__V1__ServiceSpec *was, Swarm__V1__ServiceSpec *spec)
{
    keep_mode(was, spec);
    mount_options_inherit(spec, was);
    spec->task->force_update = was->task->force_update;
    keep_digest(was->task, spec->task);
    keep_auth(was, spec);
}

/* The reasons against @spec that depend on the rest of the cluster. */
static void list_conflicts(struct control *c, const struct view_service *s,
                           Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const Swarm__V1__ServiceSpec *was = s != NULL ? s->s->spec : NULL;
    struct sw_err why;

    host_options_resolve(spec);
    replicated_mounts_resolve(c->view, spec, was, NULL);
    route_labels_resolve(c->view, spec, was);
    if (check_ingress(c, spec, &why) < 0)
        sw_strs_add(out, why.msg);
    if (check_network_count(spec, nullptr, &why) < 0)
        sw_strs_add(out, why.msg);
    if (volume_check_options(c->view, spec, was, &why) < 0)
        sw_strs_add(out, why.msg);
    if (static_vips_check(c->view, spec, s, &why) < 0)
        sw_strs_add(out, why.msg);
    if (spec->annotations != NULL && exclusive_check_order(c->view, spec, NULL, &why) < 0)
        sw_strs_add(out, why.msg);
    if (spec->endpoint == NULL || spec->endpoint->n_ports == 0)
        return;
    port_index_update(&c->ports, c->view);
    if (check_own_ports(c, spec->endpoint, s != NULL ? s->o->key : 0, &why) < 0)
        sw_strs_add(out, why.msg);
}

void control_service_prepare(struct control *c, const struct view_service *s,
                             Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const Swarm__V1__ServiceSpec *was = s != NULL ? s->s->spec : NULL;
    const bool is_deploy = host_ip_is_deploy(spec);
    struct sw_err why;

    if (was != NULL)
        inherit(was, spec);
    if (host_ip_resolve(spec, was, &why) < 0 ||
        host_ip_decide(c->view, spec, was, is_deploy, &why) < 0)
        sw_strs_add(out, why.msg);
    control_list_invalid(spec, was, out);
    list_conflicts(c, s, spec, out);
}

void control_service_prepare_restored(struct control *c, const struct view_service *s,
                                      Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    if (s != nullptr) {
        closed_ports_roll_back(spec, s->s->spec);
        control_replicated_keep_drivers(spec, s->s->spec);
    }
    control_service_bind(c->view, spec);
    list_conflicts(c, s, spec, out);
}

static int complete_rollback(struct control *c, const struct view_service *vs,
                             Swarm__V1__ServiceSpec *next, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *restored = NULL;
    int r;

    keep_mode(vs->s->spec, next);
    closed_ports_roll_back(next, vs->s->spec);
    restored = pb_clone(next);
    r = control_check_service(c, next, restored, vs->o->key, NULL, err);
    if (r == 0)
        r = check_update(vs->s, next, err);
    if (r == 0)
        rollback_restore_revisions(c->view, vs->s, next->task);
    return r;
}

/* Replaces the requested @next by the stored specification with its count and its ForceUpdate. */
static int complete_scaling(struct control *c, const struct view_service *vs,
                            Swarm__V1__ServiceSpec **next, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *given = *next;
    const Swarm__V1__ServiceSpec *was = vs->s->spec;
    Swarm__V1__ServiceSpec *spec = *next = pb_clone(was);

    if (given->mode_case != SWARM__V1__SERVICE_SPEC__MODE__NOT_SET) {
        pb_free(spec->replicated); /* all members of the union are message pointers */
        spec->replicated = pb_clone(given->replicated);
        spec->mode_case = given->mode_case;
    }
    if (given->task->force_update != was->task->force_update) {
        spec->task->force_update = given->task->force_update;
        pb_set_string(&spec->task->container->image_digest, given->task->container->image_digest);
    }
    pb_set_string(&spec->registry_auth, given->registry_auth);
    if (control_check_service(c, spec, was, vs->o->key, NULL, err) < 0)
        return err->code;
    rotate_settle(c->view, vs->s, spec->task);
    return 0;
}

/* An automatic rollback can begin between a client's read and its update, and Docker's client does
 * not retry. If the update only repeats the one that failed, it is ordered before the rollback, where
 * it changes nothing. */
static bool repeats_rolled_back_update(struct control *c, const struct update *u,
                                       const struct view_service *vs)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *failed = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *next = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = NULL;
    Swarm__V1__Service before = *vs->s;
    const Swarm__V1__SpecChange *last;
    struct sw_err ignored;

    if (u->rollback || u->version == 0 || u->version > vs->s->spec_base)
        return false;
    s = pb_clone(vs->s);
    spec_history_complete(s);
    last = s->n_spec_history >= 2 ? s->spec_history[s->n_spec_history - 1]->change : NULL;
    if (last == NULL || last->action != SPEC_ACTION(AUTOMATIC_ROLLBACK))
        return false;
    before.spec = failed = spec_history_spec(s, s->n_spec_history - 2);
    before.spec_base = 0; /* newer content of a secret or config is a change */
    next = pb_clone(u->spec);
    if (failed == NULL || complete_update(c, &before, vs->o->key, next, &ignored) < 0)
        return false;
    autoscale_keep_count(failed, next);
    return is_repeated(failed, next);
}

/* A script that restarts or stops each service of a stack lists them too, as a deploy does. */
static bool may_be_from_file(const Swarm__V1__ServiceSpec *was, const Swarm__V1__ServiceSpec *next)
{
    return next->task->force_update <= was->task->force_update &&
           !(mode_is_replicated(next) && (mode_replicas(next) == 0) != (mode_replicas(was) == 0));
}

static int update_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    const struct update *u = op;
    const struct view_service *vs = view_as_service(o);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *next = NULL;
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
    struct rename_file file = { .dropped = u->dropped };
    Swarm__V1__Service *copy;
    int r = requested_spec(u, o, &next, err);

    if (r == SW_E_SEQUENCE && repeats_rolled_back_update(c, u, vs)) {
        (void)txn_edit_service(x, vs); /* the commit confirms that the view was current */
        return 0;
    }
    if (r < 0)
        return r;
    r = u->rollback      ? complete_rollback(c, vs, next, err)
        : u->only_scales ? complete_scaling(c, vs, &next, err)
                         : complete_update(c, vs->s, o->key, next, err);
    if (r < 0)
        return r;
    keep_auth(vs->s->spec, next);
    autoscale_keep_count(vs->s->spec, next);
    change.action = u->rollback ? SPEC_ACTION(ROLLBACK) : SPEC_ACTION(UPDATE);
    change.restored = u->to;
    change.author = u->author;
    if (!u->rollback && may_be_from_file(vs->s->spec, next))
        file.deploy = u->deploy;
    copy = control_respecify(x, vs, sw_steal(next), &change);
    rename_continue(c->view, copy, vs->s, file);
    rename_end_waits_for(c->view, vs, file, x);
    if (copy->stopped_ns != 0 && copy->job_status != NULL && copy->cron == NULL)
        return sw_err_set(err, SW_E_CONFLICT, CONTROL_STOPPED_JOB_TEXT,
                          copy->spec->annotations->name);
    return 0;
}

int control_service_update(struct control *c, const struct control_service_update *u,
                           control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change how = { VIEW_SERVICE, update_make, update_free };
    char *author = sw_strdup(u->author != NULL ? u->author : "");
    struct update *op = sw_malloc(sizeof(*op));

    *op = (struct update){ u->version, u->rollback,           u->spec,   u->to,
                           author,     sw_strdup(u->dropped), u->deploy, u->only_scales };
    return control_change(c, &how, u->what, op, done, arg, err);
}

static int remove_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    (void)c;
    (void)op;
    if (proxy_service_protect(o->msg, err) < 0)
        return err->code;
    txn_delete(x, VIEW_SERVICE, o->msg);
    return 0;
}

int control_service_remove(struct control *c, const char *what, control_done *done, void *arg,
                           struct sw_err *err)
{
    static const struct control_change how = { VIEW_SERVICE, remove_make, NULL };

    return control_change(c, &how, what, NULL, done, arg, err);
}
