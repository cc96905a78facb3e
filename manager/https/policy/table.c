/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. A service has claims, a claim belongs to the entry of its host and path, and an entry
 * belongs to a host. A changed service gets new claims before it loses its old ones, so that entries
 * and hosts that stay are never removed in between. The proxy state drops what has not changed.
 *
 * A change can begin or end a loop only among the redirects that can be reached from its host. Those
 * are checked after all changed services, each host once in a round. */
#include "manager/https/policy/table.h"

#include <assert.h>
#include <string.h>

#include "common/rules/label.h"
#include "manager/https/certs/records.h"
#include "manager/https/policy/answers.h"
#include "manager/https/policy/auth.h"
#include "manager/https/policy/certificates.h"
#include "manager/https/policy/labels.h"
#include "manager/https/policy/redirects.h"
#include "manager/view/each.h"
#include "manager/view/https/settings.h"
#include "manager/view/key_queue.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/port_handover.h"
#include "manager/view/stack/state.h"
#include "proto/pb.h"

#define SLICE_STEPS 256 /* services, claims and hosts in one route_table_work() */

struct host {
    char *name;
    struct sw_list entries;
    size_t n_wanting;     /* entries that want a certificate */
    struct sw_list dirty; /* in route_table.dirty_hosts if its certificate may have changed */

    struct sw_list unchecked; /* in route_table.unchecked_hosts if its redirects may loop */
    uint64_t round;           /* in which it was last put there */
};

struct route_entry {
    char *name;
    struct host *host;
    struct sw_list of_host;
    struct sw_list claims;
    const struct route_claim *owner;
    uint64_t owner_service; /* outlives @owner while that service's claims are replaced */
    bool wants_certificate;
    bool loops;
};

struct service {
    struct route_claim **claims;
    size_t n_claims;
    size_t n_backends;
};

struct route_table {
    struct route_table_options o;
    struct sw_map services;  /* by key */
    struct sw_map with_auth; /* those that depend on a secret */
    struct sw_map in_update; /* those that serve two releases, or keep their routes by rule 9 */
    struct sw_map entries;   /* by name */
    struct sw_map hosts;
    struct keys dirty_services;
    struct sw_list dirty_hosts;
    struct sw_list unchecked_hosts;
    uint64_t round; /* counts the changes of entries */
    size_t n_backends;
    bool loading;
    bool serves_any_host;    /* the route "*" wants certificates */
    uint64_t loaded_service; /* the last keys that were read */
    uint64_t loaded_certificate;
};

/* ---- claims ---------------------------------------------------------------------------------- */

static Swarm__V1__HttpsRoute *blocked_route(const char *host, const char *path, uint64_t service,
                                            const char *service_name)
{
    Swarm__V1__HttpsRoute *r = pb_new(&swarm__v1__https_route__descriptor);

    pb_set_string(&r->host, host);
    pb_set_string(&r->path, path);
    pb_set_string(&r->service_name, service_name);
    r->service = service;
    r->http = SWARM__V1__HTTPS_ROUTE__HTTP__ALLOW;
    r->blocked = true;
    return r;
}

static void set_headers(Swarm__V1__HttpsRoute *r, const struct sw_route *from)
{
    for (size_t i = 0; i < from->n_headers; i++) {
        Swarm__V1__HttpsHeader *h = pb_new(&swarm__v1__https_header__descriptor);

        pb_set_string(&h->name, from->header_text + from->headers[i].name_at);
        pb_set_string(&h->value, from->header_text + from->headers[i].value_at);
        if (from->headers[i].direction == SW_ROUTE_REQUEST)
            pb_add(&r->n_request_headers, &r->request_headers, h);
        else
            pb_add(&r->n_response_headers, &r->response_headers, h);
    }
}

static void set_options(Swarm__V1__HttpsRoute *r, const struct sw_route *from)
{
    r->blocked = false;
    r->port = from->port;
    r->protocol = (Swarm__V1__HttpsRoute__Protocol)from->protocol;
    r->http = (Swarm__V1__HttpsRoute__Http)from->http;
    r->strip = from->strip;
    r->hsts = from->hsts;
    r->sticky = from->sticky;
    pb_set_string(&r->redirect, from->redirect);
    for (size_t i = 0; i < from->n_allow; i++)
        pb_add(&r->n_allow, &r->allow, sw_strdup(sw_prefix_text(from->allow[i]).s));
    set_headers(r, from);
}

/* A page names the scripts of its own release, so each visitor then stays with one task. In a deploy this lasts until the
 * result, which would otherwise wait for the proxies to confirm the change. */
static bool serves_two_releases(const struct view *v, const Swarm__V1__Service *s)
{
    return compose_applies(s->spec) && (mode_is_global(s->spec) || mode_replicas(s->spec) > 1) &&
           (rollout_is_active(s) || rollout_awaits_promotion(s) || stack_is_replacing(v, s));
}

static struct route_claim *claim_new(const struct view *v, const struct view_service *s,
                                     const struct route_label *l)
{
    SW_CLEANUP(sw_free_ptr) char *host = sw_strndup(l->route.name, l->route.host_len);
    struct route_claim *c = sw_calloc(1, sizeof(*c));
    struct sw_err err;
    int r = 0;

    sw_list_init(&c->of_entry);
    c->label = sw_strdup(l->key);
    c->stack = sw_strdup(view_label(s->s->spec->annotations, SW_LABEL_STACK));
    c->spec_version = s->s->spec_version;
    c->restricts_access =
        l->invalid.code == 0 && (l->route.auth[0] != '\0' || l->route.n_allow > 0);
    c->route = blocked_route(host, l->route.name + l->route.host_len, s->o->key,
                             s->s->spec->annotations->name);
    if (l->invalid.code == 0 && l->route.auth[0] != '\0')
        r = route_auth_read(v, s->s->spec, l->route.auth, c->route, &err);
    if (l->invalid.code != 0) {
        c->cause = "label";
        c->error = sw_asprintf("label %.80s: %s", l->key, l->invalid.msg);
    } else if (r < 0) {
        c->cause = "auth";
        c->error = sw_strdup(err.msg);
    } else {
        set_options(c->route, &l->route);
        c->route->expected_status = (uint32_t)route_answers_expected(s->s);
        c->route->sticky_for_update =
            !l->route.sticky && l->route.redirect[0] == '\0' && serves_two_releases(v, s->s);
        c->route->sticky |= c->route->sticky_for_update;
        c->is_valid = true;
    }
    return c;
}

static void service_free(struct service *s)
{
    for (size_t i = 0; i < s->n_claims; i++) {
        pb_free(s->claims[i]->route);
        sw_free(s->claims[i]->label);
        sw_free(s->claims[i]->stack);
        sw_free(s->claims[i]->error);
        sw_free(s->claims[i]);
    }
    sw_free(s->claims);
    sw_free(s);
}

/* ---- hosts and entries ----------------------------------------------------------------------- */

static void mark_host(struct route_table *t, struct host *h)
{
    if (h != NULL && sw_list_empty(&h->dirty))
        sw_list_push_back(&t->dirty_hosts, &h->dirty);
}

static struct host *host_of(struct route_table *t, const char *name)
{
    struct host *h = sw_strmap_get(&t->hosts, name);

    if (h != NULL)
        return h;
    h = sw_calloc(1, sizeof(*h));
    h->name = sw_strdup(name);
    sw_list_init(&h->entries);
    sw_list_init(&h->dirty);
    sw_list_init(&h->unchecked);
    sw_strmap_set(&t->hosts, h->name, h);
    mark_host(t, h);
    return h;
}

static void host_free(struct host *h)
{
    sw_free(h->name);
    sw_free(h);
}

/* An invalid route gets no first certificate, but the one that the proxies serve for it is renewed. */
static bool wants_certificate(const struct route_table *t, const struct route_claim *owner)
{
    if (!owner->is_valid)
        return cert_for_host(t->o.view, owner->route->host) != NULL;
    return owner->route->http != SWARM__V1__HTTPS_ROUTE__HTTP__ONLY;
}

/* The route "*" also uses certificates whose names have no route. Such a name is a host only until
 * update_host(). */
static void set_serves_any_host(struct route_table *t, bool serves)
{
    t->serves_any_host = serves;
    for (const Swarm__V1__TlsName *r = NULL; (r = cert_record_next(t->o.view, r)) != NULL;)
        mark_host(t, host_of(t, r->name));
}

static void set_wanting(struct route_table *t, struct route_entry *e, bool wants)
{
    if (wants == e->wants_certificate)
        return;
    e->wants_certificate = wants;
    if (wants ? ++e->host->n_wanting != 1 : --e->host->n_wanting != 0)
        return;
    t->o.want_certificate(t->o.arg, e->host->name, wants);
    if (strcmp(e->host->name, SW_ROUTE_ANY_HOST) == 0)
        set_serves_any_host(t, wants);
}

static void update_host(struct route_table *t, struct host *h)
{
    bool unused = sw_list_empty(&h->entries);
    bool sent = !unused || strcmp(h->name, SW_ROUTE_ANY_HOST) == 0 ||
                (t->serves_any_host && route_certificate_serves_any_host(t->o.view, h->name));

    proxy_state_set(t->o.out, PROXY_CERTIFICATE, h->name,
                    sent ? route_certificate(t->o.view, h->name) : NULL);
    sw_list_each(l, &h->entries)
    {
        struct route_entry *e = sw_list_entry(l, struct route_entry, of_host);

        set_wanting(t, e, wants_certificate(t, e->owner));
        t->o.status_changed(t->o.arg, e->owner->route->service);
    }
    if (unused)
        host_free(sw_strmap_del(&t->hosts, h->name));
}

static void add_claim(struct route_table *t, struct route_claim *c, const char *name)
{
    struct route_entry *e = sw_strmap_get(&t->entries, name);

    if (e == NULL) {
        e = sw_calloc(1, sizeof(*e));
        e->name = sw_strdup(name);
        e->host = host_of(t, c->route->host);
        sw_list_init(&e->claims);
        sw_list_push_back(&e->host->entries, &e->of_host);
        sw_strmap_set(&t->entries, e->name, e);
    }
    c->entry = e;
    sw_list_push_back(&e->claims, &c->of_entry);
}

static void entry_free(struct route_entry *e)
{
    sw_free(e->name);
    sw_free(e);
}

/* A service keeps its route even with an invalid label, so that a typing error does not send its
 * clients to another service. A new leader learns the owners from the stored status. */
static unsigned rank_of(const struct route_table *t, const struct route_claim *c)
{
    bool has_it = t->loading ? c->stored_owner : c->route->service == c->entry->owner_service;

    if (c->is_excluded)
        return 0;
    return 1 + 2U * has_it + (c->is_valid || strcmp(c->cause, "label") != 0);
}

static bool is_preferred(const struct route_table *t, const struct route_claim *a,
                         const struct route_claim *b)
{
    if (rank_of(t, a) != rank_of(t, b))
        return rank_of(t, a) > rank_of(t, b);
    if (a->route->service != b->route->service)
        return a->route->service < b->route->service;
    /* "HOST/$PATH,auth=users" has the name of the route of "/" if the variable is not set. */
    if (a->restricts_access != b->restricts_access)
        return a->restricts_access;
    return strcmp(a->label, b->label) <= 0;
}

/* Rules 3 and 4 of manager/https, for the claim that is about to be the @owner of @e. */
static void assert_route_keeps_its_owner(const struct route_table *t, const struct route_entry *e,
                                         const struct route_claim *owner)
{
    sw_list_each(l, &e->claims)
    {
        const struct route_claim *c = sw_list_entry(l, struct route_claim, of_entry);

        assert(owner != NULL && (owner->is_valid || owner->route->blocked));
        if (t->loading)
            assert(!c->stored_owner || c->is_excluded || owner->stored_owner);
        else if (c->route->service == e->owner_service)
            assert(owner->route->service == e->owner_service);
    }
}

/* Rule 7. */
static bool is_excluded(const struct route_table *t, const struct route_claim *c)
{
    return c->other_stack_owner != 0 && c->route->service != c->entry->owner_service &&
           view_service(t->o.view, c->other_stack_owner) == NULL;
}

static bool is_of_other_stack(const struct route_table *t, const struct route_claim *c,
                              const struct route_claim *owner)
{
    const struct view_service *s = view_service(t->o.view, c->route->service);

    for (size_t i = 0; s != NULL && i < s->s->n_renamed_from; i++) {
        if (s->s->renamed_from[i] == owner->route->service)
            return false;
    }
    return !owner->is_excluded && owner->route->service != c->route->service &&
           owner->stack != NULL && (c->stack == NULL || strcmp(c->stack, owner->stack) != 0);
}

/* Sets the error that the valid claim @c has because of other routes. */
static void derive_error(struct route_claim *c)
{
    const struct route_entry *e = c->entry;

    sw_free(sw_steal(c->error));
    if (e->owner->is_excluded) {
        c->cause = "conflict";
        c->error = sw_asprintf("a service of another stack had this route and was removed: deploy "
                               "that stack again, or take the route with \"swarm service update "
                               "--force %s\"",
                               c->route->service_name);
    } else if (c == e->owner && e->loops && c->route->redirect[0] != '\0') {
        c->cause = "redirect";
        c->error = sw_asprintf("the redirect to %.200s leads back to this route: change it, or "
                               "give that address a route to a service",
                               c->route->redirect);
    }
}

/* @e has an owner. */
static void publish(struct route_table *t, struct route_entry *e)
{
    const Swarm__V1__HttpsRoute *r = e->owner->route;

    sw_list_each(l, &e->claims)
    {
        struct route_claim *c = sw_list_entry(l, struct route_claim, of_entry);

        if (c->is_valid)
            derive_error(c);
        t->o.status_changed(t->o.arg, c->route->service);
    }
    proxy_state_set(t->o.out, PROXY_ROUTE, e->name,
                    e->owner->error != NULL
                        ? blocked_route(r->host, r->path, r->service, r->service_name)
                        : pb_clone(r));
    set_wanting(t, e, wants_certificate(t, e->owner));
}

/* Marks the hosts whose routes can match the host of @name, which may be "". */
static void mark_unchecked(struct route_table *t, const char *name)
{
    const struct route_patterns p = route_patterns_of(name);

    for (size_t i = 0; name[0] != '\0' && i < ROUTE_PATTERNS; i++) {
        struct host *h = sw_strmap_get(&t->hosts, p.hosts[i]);

        if (h == NULL || h->round == t->round)
            continue;
        h->round = t->round;
        sw_list_del(&h->unchecked);
        sw_list_push_back(&t->unchecked_hosts, &h->unchecked);
    }
}

static const struct route_claim *choose_owner(const struct route_table *t, struct route_entry *e)
{
    const struct route_claim *owner = NULL;

    sw_list_each(l, &e->claims)
    {
        struct route_claim *c = sw_list_entry(l, struct route_claim, of_entry);

        c->is_excluded = is_excluded(t, c);
        if (owner == NULL || is_preferred(t, c, owner))
            owner = c;
    }
    assert_route_keeps_its_owner(t, e, owner);
    if (owner == NULL)
        return NULL;
    sw_list_each(l, &e->claims)
    {
        struct route_claim *c = sw_list_entry(l, struct route_claim, of_entry);

        if (is_of_other_stack(t, c, owner))
            c->other_stack_owner = owner->route->service;
        else if (!c->is_excluded)
            c->other_stack_owner = 0;
    }
    return owner;
}

/* Chooses the owner of @e and publishes its route. An entry without claims is freed. */
static void update_entry(struct route_table *t, struct route_entry *e)
{
    t->round++;
    mark_unchecked(t, e->name);
    if (e->owner != NULL)
        mark_unchecked(t, e->owner->route->redirect);
    e->owner = choose_owner(t, e);
    if (e->owner != NULL) {
        e->owner_service = e->owner->is_excluded ? 0 : e->owner->route->service;
        publish(t, e);
        return;
    }
    proxy_state_set(t->o.out, PROXY_ROUTE, e->name, NULL);
    set_wanting(t, e, false);
    sw_list_del(&e->of_host);
    if (sw_list_empty(&e->host->entries))
        mark_host(t, e->host);
    entry_free(sw_strmap_del(&t->entries, e->name));
}

/* ---- loops of redirects ---------------------------------------------------------------------- */

static const Swarm__V1__HttpsRoute *find_route(const void *arg, const char *name)
{
    const struct route_entry *e = sw_strmap_get(&((const struct route_table *)arg)->entries, name);

    return e != NULL ? e->owner->route : NULL;
}

static bool has_host(const void *arg, const char *name)
{
    const struct host *h = sw_strmap_get(&((const struct route_table *)arg)->hosts, name);

    return h != NULL && !sw_list_empty(&h->entries);
}

/* Return: the steps that it took. */
static size_t check_redirects(struct route_table *t, const struct host *h)
{
    const struct route_lookup routes = { find_route, has_host, t };
    size_t steps = 0;

    sw_list_each(l, &h->entries)
    {
        struct route_entry *e = sw_list_entry(l, struct route_entry, of_host);
        const Swarm__V1__HttpsRoute *r = e->owner->route;
        const bool redirects = r->redirect[0] != '\0';
        const bool looped = e->loops;

        e->loops = redirects && route_redirect_loops(&routes, r);
        if (e->loops != looped)
            publish(t, e);
        mark_unchecked(t, r->redirect);
        steps += redirects;
    }
    return steps;
}

/* ---- services -------------------------------------------------------------------------------- */

/* Rule 7. A stop, the autoscaler and new content of a secret also change Service.spec_version. */
static bool is_forced_since(const Swarm__V1__Service *s, uint64_t spec_version)
{
    return s->previous_spec != NULL && s->previous_spec_version >= spec_version &&
           s->spec->task->force_update > s->previous_spec->task->force_update;
}

static struct service *add_service(struct route_table *t, const struct view_service *vs)
{
    SW_CLEANUP(sw_map_fini) struct sw_map backends = { 0 };
    struct service *s = sw_calloc(1, sizeof(*s));
    struct route_label l = { 0 };

    while (route_label_next(t->o.view, vs->s->spec, &l)) {
        const Swarm__V1__RouteStatus *stored = route_label_status(vs->s, s->n_claims, &l);
        struct route_claim *c = claim_new(t->o.view, vs, &l);

        c->stored_owner = t->loading && stored != NULL && stored->owner;
        if (stored != NULL && !stored->owner && !is_forced_since(vs->s, stored->spec_version))
            c->other_stack_owner = stored->other_stack_owner;
        pb_add(&s->n_claims, &s->claims, c);
        if (l.route.name[0] != '\0')
            add_claim(t, c, l.route.name);
        if (l.invalid.code == 0 && l.route.auth[0] != '\0')
            sw_map_set(&t->with_auth, vs->o->key, s);
        if (c->error == NULL && l.route.redirect[0] == '\0')
            sw_map_set(&backends, (uint64_t)l.route.protocol << 16 | l.route.port, s);
    }
    if (serves_two_releases(t->o.view, vs->s))
        sw_map_set(&t->in_update, vs->o->key, s);
    s->n_backends = backends.len;
    t->n_backends += s->n_backends;
    sw_map_set(&t->services, vs->o->key, s);
    return s;
}

static void update_entries(struct route_table *t, const struct service *s, bool remove)
{
    for (size_t i = 0; i < s->n_claims; i++) {
        if (remove)
            sw_list_del(&s->claims[i]->of_entry);
        if (s->claims[i]->entry != NULL)
            update_entry(t, s->claims[i]->entry);
    }
}

static bool has_started(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (status_state(t->t) >= SWARM__V1__TASK_STATE__TASK_STARTING)
            return true;
    }
    return false;
}

/* True if the route of @c is wanted by a service that the pass of @stack has created, and that has not started yet. */
static bool has_new_claim(const struct view *v, const Swarm__V1__Stack *stack,
                          const struct route_claim *c)
{
    sw_list_each(l, &c->entry->claims)
    {
        const struct view_service *s =
            view_service(v, sw_list_entry(l, struct route_claim, of_entry)->route->service);

        if (s != NULL && s->o->key >= stack->first_new_key && stack_is_replacing(v, s->s) &&
            !has_started(s))
            return true;
    }
    return false;
}

/* Rule 9, for the removed service @s, which may be NULL. */
static bool awaits_successor(const struct view *v, const struct service *s)
{
    const char *name = s != NULL && s->n_claims > 0 ? s->claims[0]->stack : NULL;
    const Swarm__V1__Stack *stack = name != NULL ? stack_find(v, name) : NULL;

    if (stack == NULL || stack_handover_from(stack, s->claims[0]->route->service) == NULL)
        return false;
    for (size_t i = 0; i < s->n_claims; i++) {
        if (s->claims[i]->entry != NULL && has_new_claim(v, stack, s->claims[i]))
            return true;
    }
    return stack->attempt->phase == STACK_PHASE(APPLYING);
}

/* Return: the steps that it took. */
static size_t update_service(struct route_table *t, uint64_t key)
{
    const struct view_service *vs = view_service(t->o.view, key);
    struct service *old = sw_map_get(&t->services, key);
    const struct service *s = NULL;

    if (vs == NULL && awaits_successor(t->o.view, old)) {
        sw_map_set(&t->in_update, key, old);
        return 1;
    }
    (void)sw_map_del(&t->services, key);
    (void)sw_map_del(&t->with_auth, key);
    (void)sw_map_del(&t->in_update, key);
    if (vs != NULL && https_settings(t->o.view) != NULL && route_labels_exist(vs->s->spec)) {
        s = add_service(t, vs);
        update_entries(t, s, false);
    }
    if (vs != NULL && (s != NULL || old != NULL || vs->s->n_routes > 0))
        t->o.status_changed(t->o.arg, key);
    if (old != NULL) {
        update_entries(t, old, true);
        t->n_backends -= old->n_backends;
        service_free(old);
    }
    return 1 + (s != NULL ? s->n_claims : 0);
}

/* ---- changes --------------------------------------------------------------------------------- */

static void update_options(struct route_table *t)
{
    const Swarm__V1__HttpsSettings *s = https_settings(t->o.view);
    Swarm__V1__HttpsProxyOptions *o = pb_new(&swarm__v1__https_proxy_options__descriptor);

    o->access_log = s != NULL && s->access_log;
    for (size_t i = 0; s != NULL && i < s->n_trusted_proxies; i++)
        pb_add(&o->n_trusted_proxies, &o->trusted_proxies, sw_strdup(s->trusted_proxies[i]));
    for (size_t i = 0; s != NULL && i < s->n_proxy_protocol; i++)
        pb_add(&o->n_proxy_protocol, &o->proxy_protocol, sw_strdup(s->proxy_protocol[i]));
    proxy_state_set(t->o.out, PROXY_OPTIONS, "", o);
}

/* @pattern is a host, or "*" followed by the end of the hosts that it covers. */
static void mark_hosts(struct route_table *t, const char *pattern)
{
    struct host *h;

    mark_host(t, sw_strmap_get(&t->hosts, pattern));
    for (size_t it = 0; pattern[0] == '*' && (h = sw_map_next(&t->hosts, &it)) != NULL;) {
        if (pattern[1] == '\0' || strcmp(strchrnul(h->name, '.'), pattern + 1) == 0)
            mark_host(t, h);
    }
}

static bool note_cluster(struct route_table *t, const Swarm__V1__Cluster *before,
                         const Swarm__V1__Cluster *after)
{
    if (before == NULL || after == NULL || pb_equal(before->https, after->https))
        return false;
    update_options(t);
    mark_hosts(t, "*");
    t->loaded_service = 0;
    t->loading = true;
    return true;
}

static bool note_service(struct route_table *t, uint64_t key, const Swarm__V1__Service *before,
                         const Swarm__V1__Service *after)
{
    if (sw_map_get(&t->services, key) == NULL &&
        (after == NULL || !route_labels_exist(after->spec)))
        return false;
    if (before != NULL && after != NULL && before->spec_version == after->spec_version &&
        before->promoted_version == after->promoted_version &&
        serves_two_releases(t->o.view, before) == serves_two_releases(t->o.view, after))
        return false;
    keys_push(&t->dirty_services, key);
    return true;
}

static bool note_progress(struct route_table *t)
{
    bool has_changed = false;
    uint64_t key;

    for (size_t it = 0; sw_map_next_key(&t->in_update, &it, &key) != NULL;) {
        const struct view_service *s = view_service(t->o.view, key);

        if (s != NULL && serves_two_releases(t->o.view, s->s))
            continue;
        keys_push(&t->dirty_services, key);
        has_changed = true;
    }
    return has_changed;
}

bool route_table_note(struct route_table *t, const struct view_change *c)
{
    const char *pattern;
    uint64_t key;

    if (c->kind == VIEW_TASK)
        return c->before != NULL && c->after != NULL &&
               status_state(c->before) < SWARM__V1__TASK_STATE__TASK_STARTING &&
               status_state(c->after) >= SWARM__V1__TASK_STATE__TASK_STARTING && note_progress(t);
    if (c->kind == VIEW_SERVICE)
        return note_service(t, c->key, c->before, c->after);
    if (c->kind == VIEW_CLUSTER)
        return note_cluster(t, c->before, c->after);
    if (resource_changed(c, RESOURCE_STACK) != NULL)
        return note_progress(t);
    if (c->kind == VIEW_SECRET) {
        for (size_t it = 0; sw_map_next_key(&t->with_auth, &it, &key) != NULL;)
            keys_push(&t->dirty_services, key);
        return t->with_auth.len > 0;
    }
    pattern = route_certificates_note(t->o.view, c, t->o.out);
    if (pattern == NULL)
        return false;
    if (t->serves_any_host || strcmp(pattern, SW_ROUTE_ANY_HOST) == 0)
        (void)host_of(t, pattern);
    mark_hosts(t, pattern);
    return true;
}

static size_t load_next(struct route_table *t)
{
    const struct view_object *o = view_after(t->o.view, VIEW_SERVICE, t->loaded_service);

    if (o == NULL) {
        t->loading = route_challenges_load(t->o.view, &t->loaded_certificate, t->o.out);
        return 1;
    }
    t->loaded_service = o->key;
    return update_service(t, o->key);
}

bool route_table_work(struct route_table *t)
{
    for (size_t steps = 0; steps < SLICE_STEPS; steps++) {
        struct sw_list *l;
        uint64_t key;

        if (t->loading)
            steps += load_next(t);
        else if (keys_pop(&t->dirty_services, &key))
            steps += update_service(t, key);
        else if ((l = sw_list_pop_front(&t->unchecked_hosts)) != NULL)
            steps += check_redirects(t, sw_list_entry(l, struct host, unchecked));
        else if (!sw_list_empty(&t->dirty_hosts))
            update_host(t, sw_list_entry(sw_list_pop_front(&t->dirty_hosts), struct host, dirty));
        else
            return false;
    }
    return true;
}

size_t route_table_claims(const struct route_table *t, uint64_t service,
                          struct route_claim *const **out)
{
    const struct service *s = sw_map_get(&t->services, service);

    *out = s != NULL ? s->claims : NULL;
    return s != NULL ? s->n_claims : 0;
}

const struct route_claim *route_claim_owner(const struct route_claim *c)
{
    return c->entry != NULL && !c->entry->owner->is_excluded ? c->entry->owner : NULL;
}

const struct route_claim *route_table_owner(const struct route_table *t, const char *name)
{
    const struct route_entry *e = sw_strmap_get(&t->entries, name);

    return e != NULL && e->owner != NULL ? route_claim_owner(e->owner) : NULL;
}

size_t route_table_backends(const struct route_table *t)
{
    return t->n_backends;
}

struct route_table *route_table_new(const struct route_table_options *o)
{
    struct route_table *t = sw_calloc(1, sizeof(*t));

    t->o = *o;
    t->loading = true;
    sw_list_init(&t->dirty_hosts);
    sw_list_init(&t->unchecked_hosts);
    update_options(t);
    (void)host_of(t, SW_ROUTE_ANY_HOST); /* for the default certificate */
    return t;
}

void route_table_free(struct route_table *t)
{
    void *item;

    if (t == NULL)
        return;
    for (size_t it = 0; (item = sw_map_next(&t->services, &it)) != NULL;)
        service_free(item);
    for (size_t it = 0; (item = sw_map_next(&t->entries, &it)) != NULL;)
        entry_free(item);
    for (size_t it = 0; (item = sw_map_next(&t->hosts, &it)) != NULL;)
        host_free(item);
    sw_map_fini(&t->services);
    sw_map_fini(&t->with_auth);
    sw_map_fini(&t->in_update);
    sw_map_fini(&t->entries);
    sw_map_fini(&t->hosts);
    keys_fini(&t->dirty_services);
    sw_free(t);
}
