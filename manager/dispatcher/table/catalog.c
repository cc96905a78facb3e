/* SPDX-License-Identifier: Apache-2.0
 * catalog.c - the records of networks, services and tasks, and the deferred work. */
#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/table/catalog_priv.h"
#include "manager/dispatcher/tables.h"
#include "manager/view/each.h"
#include "manager/view/resource/holds.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/state.h"
#include "proto/pb.h"

#define RECORD_WORK 3 /* units for building and encoding one record */

struct job {
    struct sw_list link;
    uint64_t owner;
    bool resend;
};

/* Tasks come last, because their records depend on the others. */
static const enum view_kind stages[] = { VIEW_NETWORK, VIEW_NODE, VIEW_SERVICE, VIEW_TASK };

/* ---- records --------------------------------------------------------------------------------- */

static const struct sw_buf *encode(struct catalog *c, const Swarm__V1__TableUpdate *u)
{
    sw_buf_clear(&c->scratch);
    if (pb_pack(u, &c->scratch) < 0)
        sw_out_of_memory();
    return &c->scratch;
}

void catalog_put(struct catalog *c, struct feed *f, uint64_t key, const Swarm__V1__TableUpdate *u)
{
    feed_put(f, key, encode(c, u));
}

void catalog_remove(struct catalog *c, struct feed *f, uint64_t key,
                    const Swarm__V1__TableUpdate *u)
{
    if (feed_has(f, key))
        feed_remove(f, key, encode(c, u));
}

void catalog_remove_endpoint(struct catalog *c, struct catalog_network *network, uint64_t key,
                             char *id)
{
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;

    u.n_removed_endpoints = 1;
    u.removed_endpoints = &id;
    catalog_remove(c, &network->entries, key, &u);
}

/* ---- networks and their users ---------------------------------------------------------------- */

/* Return: a new reference. */
static struct catalog_network *network_get(struct catalog *c, uint64_t key)
{
    struct catalog_network *n = sw_map_get(&c->networks, key);

    if (n == NULL) {
        n = sw_calloc(1, sizeof(*n));
        sw_map_set(&c->networks, key, n);
        n->key = key;
        feed_init(&n->settings, &c->changed);
        feed_init(&n->members, &c->changed);
        feed_init(&n->backends, &c->changed);
        feed_init(&n->entries, &c->changed);
        sw_list_init(&n->ingress_link);
        sw_list_push_back(&c->all_networks, &n->link);
    }
    n->refs++;
    return n;
}

static void network_free(struct catalog *c, struct catalog_network *n)
{
    (void)sw_map_del(&c->networks, n->key);
    if (n->removed)
        (void)sw_map_del(&c->removed, n->vni);
    sw_list_del(&n->link);
    sw_list_del(&n->ingress_link);
    feed_fini(&n->settings);
    feed_fini(&n->members);
    feed_fini(&n->backends);
    feed_fini(&n->entries);
    sw_free(n);
}

void catalog_network_unref(struct catalog *c, struct catalog_network *network)
{
    if (--network->refs == 0 && (!network->usable || network->removed))
        network_free(c, network);
}

/* "stack rm" removes a network while its tasks are in their grace period. They keep its table until
 * they have ended. A new leader does not know it; the nodes then keep their last copy.
 * Return: true if @n is kept. */
static bool keep_removed(struct catalog *c, struct catalog_network *n)
{
    n->removed = n->usable && !n->ingress;
    if (n->removed)
        sw_map_set(&c->removed, n->vni, n);
    return n->removed;
}

/* A node cannot have two networks with one VNI. */
static void take_vni(struct catalog *c, struct catalog_network *n, uint32_t vni)
{
    struct catalog_network *old = sw_map_del(&c->removed, vni);

    n->vni = vni;
    if (old == NULL)
        return;
    old->usable = old->removed = false;
    catalog_refresh_nodes(c);
}

static void refresh_network(struct catalog *c, uint64_t key)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *settings = NULL;
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;
    const Swarm__V1__Network *net = view_network(c->o.view, key);
    struct catalog_network *n = network_get(c, key);
    bool usable = net != NULL && net->vni != 0;
    bool ingress = net != NULL && net->spec != NULL && net->spec->ingress;

    if (net == NULL && keep_removed(c, n)) {
        catalog_network_unref(c, n);
        return;
    }
    if (c->stage > 0 && n->usable != usable && (ingress || n->refs > 1))
        catalog_refresh_nodes(c);
    n->usable = usable;
    n->ingress = ingress;
    sw_list_del(&n->ingress_link);
    if (usable && ingress)
        sw_list_push_back(&c->ingress, &n->ingress_link);
    if (usable) {
        take_vni(c, n, net->vni);
        settings = tables_settings(c->o.view, net);
        u.settings = settings;
        catalog_put(c, &n->settings, key, &u);
    }
    catalog_network_unref(c, n);
}

const struct catalog_user *catalog_user(const struct catalog *c, uint64_t key)
{
    return sw_map_get(&c->users, key);
}

struct catalog_user *catalog_user_get(struct catalog *c, uint64_t key)
{
    struct catalog_user *user = sw_map_get(&c->users, key);

    if (user != NULL)
        return user;
    user = sw_calloc(1, sizeof(*user));
    sw_map_set(&c->users, key, user);
    user->key = key;
    sw_list_push_back(&c->all_users, &user->link);
    return user;
}

static void user_free(struct catalog *c, struct catalog_user *user)
{
    void *entry;

    for (size_t it = 0; (entry = sw_map_next(&user->standalone, &it)) != NULL;)
        sw_free(entry);
    sw_map_fini(&user->standalone);
    (void)sw_map_del(&c->users, user->key);
    sw_list_del(&user->link);
    sw_free(user->uses);
    sw_free(user);
}

void catalog_user_release(struct catalog *c, struct catalog_user *user)
{
    if (user != NULL && user->n_uses == 0)
        user_free(c, user);
}

struct catalog_use *catalog_use_get(struct catalog *c, struct catalog_user *user, uint64_t network)
{
    for (size_t i = 0; i < user->n_uses; i++) {
        if (user->uses[i].network->key == network)
            return &user->uses[i];
    }
    sw_array_grow(user->uses, user->n_uses, 1);
    user->uses[user->n_uses] = (struct catalog_use){ .network = network_get(c, network) };
    return &user->uses[user->n_uses++];
}

void catalog_use_drop(struct catalog *c, struct catalog_user *user, struct catalog_use *use)
{
    catalog_network_unref(c, use->network);
    *use = user->uses[--user->n_uses];
}

/* ---- services -------------------------------------------------------------------------------- */

static const Swarm__V1__StackHandover *handover_from(const struct catalog *c, uint64_t service)
{
    const uint64_t stack = (uintptr_t)sw_map_get(&c->handovers, service);

    if (stack == 0)
        return nullptr;
    return stack_handover_from(
        stack_of(c->o.view, resource_by_key(c->o.view, RESOURCE_STACK, stack)), service);
}

static void refresh_service_use(struct catalog *c, struct catalog_user *user,
                                struct catalog_use *use)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkService *entry = NULL;
    Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;
    const struct view_service *svc = view_service(c->o.view, user->key);
    struct catalog_network *n = use->network;

    if (svc != NULL &&
        (use->endpoints > 0 || tables_service_attaches(c->o.view, svc->s, n->key, n->ingress)))
        entry = tables_service(c->o.view, svc, n->key, n->ingress);
    else if (svc == NULL && n->ingress && handover_from(c, user->key) != nullptr)
        entry = tables_handover(handover_from(c, user->key));
    if (entry != NULL) {
        u.n_services = 1;
        u.services = &entry;
        catalog_put(c, &n->entries, user->key, &u);
        return;
    }
    u.n_removed_services = 1;
    u.removed_services = &user->key;
    catalog_remove(c, &n->entries, user->key, &u);
    if (use->endpoints == 0)
        catalog_use_drop(c, user, use);
}

/* A value of catalog.deploying. */
static void *stack_tag(const Swarm__V1__Resource *stack)
{
    return (void *)(uintptr_t)stack->meta->key;
}

static size_t refresh_service(struct catalog *c, uint64_t key)
{
    const struct view_service *svc = view_service(c->o.view, key);
    const Swarm__V1__Endpoint *endpoint = svc != NULL ? svc->s->endpoint : NULL;
    const Swarm__V1__TaskSpec *spec =
        svc != NULL && svc->s->spec != NULL ? svc->s->spec->task : NULL;
    struct catalog_user *user = catalog_user_get(c, key);
    size_t n;

    for (size_t i = 0; endpoint != NULL && i < endpoint->n_vips; i++)
        (void)catalog_use_get(c, user, endpoint->vips[i]->network);
    for (size_t i = 0; spec != NULL && i < spec->n_networks; i++)
        (void)catalog_use_get(c, user, spec->networks[i]->network);
    if (svc != NULL ? tables_service_is_replacing(c->o.view, svc->s)
                    : handover_from(c, key) != nullptr) {
        sw_list_each(l, &c->ingress)
        {
            (void)catalog_use_get(c, user,
                                  sw_list_entry(l, struct catalog_network, ingress_link)->key);
        }
        if (svc != NULL && stack_is_replacing(c->o.view, svc->s))
            sw_map_set(&c->deploying, key,
                       stack_tag(resource_find(c->o.view, RESOURCE_STACK,
                                               stack_member(c->o.view, svc->s)->stack)));
    }
    n = user->n_uses;
    for (size_t i = n; i-- > 0;)
        refresh_service_use(c, user, &user->uses[i]);
    catalog_user_release(c, user);
    return 1 + n * RECORD_WORK;
}

static const char *hostname_in(const Swarm__V1__TaskSpec *spec)
{
    return spec != NULL && spec->container != NULL ? spec->container->hostname : "";
}

static bool has_hostname_template(const Swarm__V1__Service *s)
{
    for (size_t i = 0; i < s->n_history; i++) {
        if (strstr(hostname_in(s->history[i]->task), "{{") != NULL)
            return true;
    }
    return strstr(hostname_in(s->spec->task), "{{") != NULL;
}

/* An endpoint has the name of its service, and other fields that may depend on the labels. */
static bool changes_endpoints(const Swarm__V1__Service *before, const Swarm__V1__Service *after)
{
    const Swarm__V1__Annotations *a = view_annotations(VIEW_SERVICE, before);
    const Swarm__V1__Annotations *b = view_annotations(VIEW_SERVICE, after);

    if (a == NULL || b == NULL)
        return false;
    return strcmp(a->name, b->name) != 0 ||
           compose_applies(before->spec) != compose_applies(after->spec) ||
           strcmp(hostname_in(before->spec->task), hostname_in(after->spec->task)) != 0 ||
           ((has_hostname_template(after) || compose_applies(after->spec)) && !pb_equal(a, b));
}

static void on_service_change(struct catalog *c, const struct view_change *change)
{
    (void)refresh_service(c, change->key);
    if (change->before == NULL || change->after == NULL)
        return;
    if (assign_reloads(change->before, change->after))
        catalog_queue_tasks(c, change->key, true);
    else if (changes_endpoints(change->before, change->after))
        catalog_queue_tasks(c, change->key, false);
}

static const char *project_of(const struct catalog *c, const Swarm__V1__Resource *stack)
{
    const Swarm__V1__Stack *s = stack_of(c->o.view, stack);

    return s != NULL ? s->project : "";
}

/* The entries are written at once, because no node may see the service's removal without them. */
static void begin_handovers(struct catalog *c, const Swarm__V1__Resource *stack)
{
    const Swarm__V1__StackHandover *h;

    for (size_t i = 0; (h = stack_handover_at(stack_of(c->o.view, stack), i)) != nullptr; i++) {
        if (sw_map_get(&c->handovers, h->service) != nullptr)
            continue;
        sw_map_set(&c->handovers, h->service, stack_tag(stack));
        (void)refresh_service(c, h->service);
    }
}

static void end_handovers(struct catalog *c, const Swarm__V1__Stack *before,
                          const Swarm__V1__Stack *after)
{
    const Swarm__V1__StackHandover *h;

    for (size_t i = 0; (h = stack_handover_at(before, i)) != nullptr; i++) {
        if (stack_handover_from(after, h->service) == nullptr &&
            sw_map_del(&c->handovers, h->service) != nullptr)
            keys_push(&c->stale_services, h->service);
    }
}

/* Apart from the project and handovers, it can only clear the mark of a service, and does not while the objects of a pass are being written. */
static void on_stack_change(struct catalog *c, const struct view_change *change)
{
    const Swarm__V1__Stack *after = stack_of(c->o.view, change->after);
    const void *own = stack_tag(resource_changed(change, RESOURCE_STACK));
    const void *tag;
    uint64_t key;

    if (strcmp(project_of(c, change->before), project_of(c, change->after)) != 0)
        stack_list_services(c->o.view, resource_changed(change, RESOURCE_STACK)->name,
                            &c->stale_services);
    end_handovers(c, stack_of(c->o.view, change->before), after);
    if (c->ready)
        begin_handovers(c, change->after);
    if (after != NULL && after->attempt->phase == STACK_PHASE(APPLYING) &&
        after->attempt->n_written > 0)
        return;
    for (size_t it = 0; (tag = sw_map_next_key(&c->deploying, &it, &key)) != NULL;) {
        if (tag == own && sw_map_del(&c->deploying, key) != NULL)
            keys_push(&c->stale_services, key);
    }
}

static void on_member_change(struct catalog *c, const Swarm__V1__Resource *r)
{
    const Swarm__V1__StackMember *m =
        resource_payload(c->o.view, r, &swarm__v1__stack_member__descriptor);

    if (m != NULL)
        (void)refresh_service(c, m->service);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static size_t live_networks(const Swarm__V1__Task *t)
{
    return t != NULL && tables_task_is_live(t) ? t->n_networks : 0;
}

/* Return: true if @use has gained its first endpoint or lost its last one. */
static bool count(struct catalog_use *use, bool add)
{
    return add ? use->endpoints++ == 0 : --use->endpoints == 0;
}

/* Adds the task to the counts of its node and its service, or subtracts it. */
static void count_task(struct catalog *c, const Swarm__V1__Task *t, bool add)
{
    for (size_t i = 0; i < live_networks(t); i++) {
        struct catalog_user *user = catalog_user_get(c, t->node);
        struct catalog_use *use = catalog_use_get(c, user, t->networks[i]->network);

        if (count(use, add)) {
            catalog_node_refresh_use(c, user, use);
            catalog_user_release(c, user);
            c->o.on_node(c->o.arg, t->node);
        }
        if (t->networks[i]->addr == 0)
            continue;
        user = catalog_user_get(c, t->service);
        use = catalog_use_get(c, user, t->networks[i]->network);
        if (count(use, add)) {
            refresh_service_use(c, user, use);
            catalog_user_release(c, user);
        }
    }
}

static size_t put_endpoints(struct catalog *c, const struct view_task *t)
{
    for (size_t i = 0; i < live_networks(t->t); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkEndpoint *entry = NULL;
        Swarm__V1__TableUpdate u = SWARM__V1__TABLE_UPDATE__INIT;
        struct catalog_network *n = sw_map_get(&c->networks, t->t->networks[i]->network);

        if (n == NULL || t->t->networks[i]->addr == 0)
            continue;
        entry = tables_endpoint(c->o.view, t, t->t->networks[i]);
        u.n_endpoints = 1;
        u.endpoints = &entry;
        catalog_put(c, &n->entries, t->o->key, &u);
    }
    return 1 + live_networks(t->t) * RECORD_WORK;
}

static bool has_endpoint(const Swarm__V1__Task *t, uint64_t network)
{
    for (size_t i = 0; i < live_networks(t); i++) {
        if (t->networks[i]->network == network && t->networks[i]->addr != 0)
            return true;
    }
    return false;
}

static void remove_endpoints(struct catalog *c, const Swarm__V1__Task *before,
                             const Swarm__V1__Task *after)
{
    for (size_t i = 0; i < live_networks(before); i++) {
        struct catalog_network *n = sw_map_get(&c->networks, before->networks[i]->network);
        char text[SW_ID_CHARS + 1];
        struct sw_id id;

        if (n == NULL || has_endpoint(after, n->key))
            continue;
        memcpy(id.b, before->meta->id.data, SW_ID_BYTES);
        sw_id_format(&id, text);
        catalog_remove_endpoint(c, n, before->meta->key, text);
    }
}

/* The first build counts the other tasks when it reaches them. */
static bool is_counted(const struct catalog *c, uint64_t task)
{
    return c->ready || (stages[c->stage] == VIEW_TASK && task <= c->build.key);
}

static void on_task_change(struct catalog *c, const struct view_change *change)
{
    const Swarm__V1__Task *before = change->before;
    const Swarm__V1__Task *after = change->after;

    if (live_networks(before) + live_networks(after) == 0 || !is_counted(c, change->key) ||
        !tables_differ(before, after))
        return;
    /* Adding first keeps the counts of an unchanged network above zero. */
    count_task(c, after, true);
    remove_endpoints(c, before, after);
    if (after != NULL)
        (void)put_endpoints(c, view_task(c->o.view, change->key));
    count_task(c, before, false);
}

/* AssignedTask.egress_held may have changed. */
static void resend_all_tasks(struct catalog *c)
{
    view_each(o, c->o.view, VIEW_SERVICE)
    {
        catalog_queue_tasks(c, o->key, true);
    }
}

void catalog_on_change(struct catalog *c, const struct view_change *change)
{
    if (change->kind == VIEW_TASK)
        on_task_change(c, change);
    else if (change->kind == VIEW_SERVICE)
        on_service_change(c, change);
    else if (change->kind == VIEW_NODE)
        catalog_node_on_change(c, change);
    else if (change->kind == VIEW_NETWORK)
        refresh_network(c, change->key);
    else if (resource_changed(change, RESOURCE_STACK) != NULL)
        on_stack_change(c, change);
    else if (resource_changed(change, RESOURCE_STACK_MEMBER) != NULL)
        on_member_change(c, change->after);
    else if (holds_changed(change))
        resend_all_tasks(c);
}

/* ---- deferred work --------------------------------------------------------------------------- */

void catalog_refresh_nodes(struct catalog *c)
{
    view_cursor_open(&c->sweep, c->o.view, VIEW_NODE);
}

void catalog_queue_tasks(struct catalog *c, uint64_t owner, bool resend)
{
    struct job *j = sw_map_get(&c->job_by_owner, owner);

    if (j == NULL) {
        j = sw_calloc(1, sizeof(*j));
        sw_map_set(&c->job_by_owner, owner, j);
        j->owner = owner;
        sw_list_push_back(&c->jobs, &j->link);
    }
    j->resend |= resend;
}

static void finish_build(struct catalog *c)
{
    view_cursor_close(&c->build);
    resource_each(r, c->o.view, RESOURCE_STACK) begin_handovers(c, r);
    c->ready = true;
    feed_checkpoint(&c->nodes);
    feed_checkpoint(&c->managers);
    sw_list_each(l, &c->all_networks)
    {
        struct catalog_network *n = sw_list_entry(l, struct catalog_network, link);

        feed_checkpoint(&n->settings);
        feed_checkpoint(&n->members);
        feed_checkpoint(&n->backends);
        feed_checkpoint(&n->entries);
    }
}

static size_t build_step(struct catalog *c)
{
    const struct view_object *o = view_cursor_next(&c->build);

    if (o == NULL) {
        if (++c->stage < SW_ARRAY_LEN(stages))
            view_cursor_open(&c->build, c->o.view, stages[c->stage]);
        else
            finish_build(c);
        return 1;
    }
    if (o->kind == VIEW_NETWORK) {
        refresh_network(c, o->key);
        return RECORD_WORK;
    }
    if (o->kind == VIEW_NODE)
        return catalog_node_refresh(c, o->key);
    if (o->kind == VIEW_SERVICE)
        return refresh_service(c, o->key);
    count_task(c, view_as_task(o)->t, true);
    return put_endpoints(c, view_as_task(o));
}

static size_t sweep_step(struct catalog *c)
{
    const struct view_object *o = view_cursor_next(&c->sweep);

    if (o != NULL)
        return catalog_node_refresh(c, o->key);
    view_cursor_close(&c->sweep);
    return 1;
}

static size_t job_step(struct catalog *c)
{
    const struct view_task *t;

    if (c->job.view == NULL) {
        struct job *j = sw_list_entry(c->jobs.next, struct job, link);

        sw_list_del(&j->link);
        (void)sw_map_del(&c->job_by_owner, j->owner);
        view_cursor_open_tasks(&c->job, c->o.view, j->owner);
        c->job_resends = j->resend;
        sw_free(j);
    }
    t = view_as_task(view_cursor_next(&c->job));
    if (t == NULL) {
        view_cursor_close(&c->job);
        return 1;
    }
    if (c->job_resends && assign_is_for_node(t->t))
        c->o.on_task(c->o.arg, t->t);
    return put_endpoints(c, t);
}

bool catalog_has_work(const struct catalog *c)
{
    return !c->ready || c->sweep.view != NULL || c->job.view != NULL || !sw_list_empty(&c->jobs) ||
           c->stale_services.n > 0;
}

size_t catalog_work(struct catalog *c, size_t budget)
{
    size_t used = 0;
    uint64_t service;

    while (used < budget && catalog_has_work(c)) {
        if (!c->ready)
            used += build_step(c);
        else if (c->sweep.view != NULL)
            used += sweep_step(c);
        else if (keys_pop(&c->stale_services, &service))
            used += refresh_service(c, service);
        else
            used += job_step(c);
    }
    return used;
}

/* ---- creation and disposal ------------------------------------------------------------------- */

struct catalog *catalog_new(const struct catalog_options *o)
{
    struct catalog *c = sw_calloc(1, sizeof(*c));

    c->o = *o;
    sw_list_init(&c->link);
    sw_list_init(&c->changed);
    sw_list_init(&c->all_networks);
    sw_list_init(&c->ingress);
    sw_list_init(&c->all_users);
    sw_list_init(&c->jobs);
    feed_init(&c->nodes, &c->changed);
    feed_init(&c->managers, &c->changed);
    view_cursor_open(&c->build, o->view, stages[0]);
    return c;
}

void catalog_close(struct catalog *c)
{
    view_cursor_close(&c->build);
    view_cursor_close(&c->sweep);
    view_cursor_close(&c->job);
}

bool catalog_dispose(struct catalog *c, size_t max)
{
    for (; max > 0 && !sw_list_empty(&c->all_users); max--)
        user_free(c, sw_list_entry(c->all_users.next, struct catalog_user, link));
    while (max > 0 && !sw_list_empty(&c->all_networks)) {
        struct catalog_network *n =
            sw_list_entry(c->all_networks.next, struct catalog_network, link);

        max -= feed_shrink(&n->entries, max);
        max -= feed_shrink(&n->members, max);
        if (max == 0)
            break;
        network_free(c, n);
        max--;
    }
    if (max == 0)
        return false;
    sw_list_each_safe(l, &c->jobs) sw_free(sw_list_entry(l, struct job, link));
    feed_fini(&c->nodes);
    feed_fini(&c->managers);
    sw_map_fini(&c->networks);
    sw_map_fini(&c->removed);
    sw_map_fini(&c->users);
    sw_map_fini(&c->deploying);
    sw_map_fini(&c->handovers);
    keys_fini(&c->stale_services);
    sw_map_fini(&c->job_by_owner);
    sw_buf_fini(&c->scratch);
    sw_list_del(&c->link);
    sw_free(c);
    return true;
}
