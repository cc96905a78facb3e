/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/labels.h"

#include <string.h>

#include "common/base/text.h"
#include "common/rules/predefined.h"
#include "common/rules/settings/spelling.h"
#include "manager/https/policy/auth.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/https/policy/redirects.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_compare.h"
#include "proto/pb.h"

static size_t count_service_labels(const Swarm__V1__ServiceSpec *spec)
{
    return spec->annotations != NULL ? spec->annotations->n_labels : 0;
}

static const Swarm__V1__Label *next_label(const Swarm__V1__ServiceSpec *spec, size_t *next)
{
    const Swarm__V1__ContainerSpec *c = spec->task != NULL ? spec->task->container : NULL;
    size_t n = count_service_labels(spec);

    while (c != NULL && *next < n + c->n_labels) {
        size_t i = (*next)++;
        const Swarm__V1__Label *l = i < n ? spec->annotations->labels[i] : c->labels[i - n];

        /* Some stack files give both the same labels. */
        if (sw_route_is_label(l->key) && (i < n || view_label(spec->annotations, l->key) == NULL))
            return l;
    }
    return NULL;
}

/* Return: why no task of @spec can join the ingress network, or NULL. */
static const char *why_unreachable(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    if (mode_is_job(spec))
        return "a job cannot have a route: use a replicated or global service";
    for (size_t i = 0; i < spec->task->n_networks; i++) {
        const char *target = spec->task->networks[i]->target;
        const struct view_object *o = view_by_id(v, VIEW_NETWORK, target);
        const struct sw_predefined *own = sw_predefined_find(o != NULL ? o->name : target);

        if (own != NULL && (strcmp(own->name, "host") == 0 || strcmp(own->name, "none") == 0))
            return "the proxy cannot reach tasks on the network \"host\" or \"none\": remove the "
                   "service from that network";
    }
    return NULL;
}

static bool resembles_route_label(const char *key)
{
    const char *suffix;
    const struct sw_setting *s = sw_setting_resembling(key, &suffix);

    return s != NULL && sw_route_is_label(s->key);
}

/* Rule 3. Return: the key of a label with auth or allow that is invalid or misspelt; or NULL. */
static const char *find_invalid_restriction(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__Label *l;
    struct sw_route route;
    struct sw_err ignored;

    for (size_t next = 0; (l = next_label(spec, &next)) != NULL;) {
        if (sw_route_restricts_access(l->value) &&
            (next > count_service_labels(spec) || sw_route_parse(l->value, &route, &ignored) < 0))
            return l->key;
    }
    for (size_t i = 0; i < count_service_labels(spec); i++) {
        l = spec->annotations->labels[i];
        if (!sw_route_is_label(l->key) && sw_route_restricts_access(l->value) &&
            resembles_route_label(l->key))
            return l->key;
    }
    return NULL;
}

bool route_label_next(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                      struct route_label *l)
{
    const bool is_first = l->next == 0;
    const Swarm__V1__Label *label = next_label(spec, &l->next);
    const char *why;

    if (label == NULL)
        return false;
    if (is_first)
        l->closed_by = find_invalid_restriction(spec);
    l->key = label->key;
    l->invalid.code = 0;
    if (sw_route_parse(label->value, &l->route, &l->invalid) < 0)
        return true;
    why = l->route.redirect[0] == '\0' ? why_unreachable(v, spec) : NULL;
    if (l->next > count_service_labels(spec))
        (void)sw_err_set(&l->invalid, SW_E_INVALID,
                         "the label is on the container: move it to the service (deploy.labels in "
                         "a stack file)");
    else if (why != NULL)
        (void)sw_err_set(&l->invalid, SW_E_UNSUPPORTED, "%s", why);
    else if (l->closed_by != NULL)
        (void)sw_err_set(
            &l->invalid, SW_E_UNSUPPORTED,
            "the label %.80s has auth or allow and is invalid, which closes all routes "
            "of the service: correct it",
            l->closed_by);
    if (l->invalid.code != 0)
        sw_text_repair(l->invalid.msg);
    return true;
}

bool route_labels_exist(const Swarm__V1__ServiceSpec *spec)
{
    size_t next = 0;

    return spec != NULL && next_label(spec, &next) != NULL;
}

const Swarm__V1__RouteStatus *route_label_status(const Swarm__V1__Service *s, size_t i,
                                                 const struct route_label *l)
{
    for (size_t k = 0; k < s->n_routes; k++) {
        const Swarm__V1__RouteStatus *status = s->routes[(i + k) % s->n_routes];

        if (strcmp(status->label, l->key) == 0)
            return strcmp(status->name, l->route.name) == 0 ? status : NULL;
    }
    return NULL;
}

/* An invalid label counts, so that neither a typing error nor its correction replaces the tasks. */
bool route_labels_need_ingress(const struct view *v, const Swarm__V1__ServiceSpec *spec)
{
    struct route_label l = { 0 };

    while (route_label_next(v, spec, &l) && l.next <= count_service_labels(spec)) {
        if (l.route.redirect[0] == '\0')
            return why_unreachable(v, spec) == NULL;
    }
    return false;
}

bool route_labels_are_attached(const Swarm__V1__ServiceSpec *spec)
{
    return spec != NULL && spec->endpoint != NULL && spec->endpoint->routed;
}

void route_labels_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec,
                          const Swarm__V1__ServiceSpec *was)
{
    bool routed = (https_settings(v) != NULL || route_labels_are_attached(was)) &&
                  route_labels_need_ingress(v, spec);

    if (routed && spec->endpoint == NULL)
        spec->endpoint = pb_new(&swarm__v1__endpoint_spec__descriptor);
    if (spec->endpoint != NULL)
        spec->endpoint->routed = routed;
}

int route_labels_check_removal(const struct view *v, const struct view_object *secret,
                               struct sw_err *err)
{
    struct route_label l;

    if (https_settings(v) == NULL || secret->kind != VIEW_SECRET)
        return 0;
    sw_list_each(link, view_list(v, VIEW_SERVICE))
    {
        const Swarm__V1__Service *s = sw_list_entry(link, struct view_object, link)->msg;

        for (l.next = 0; route_label_next(v, s->spec, &l);) {
            if (l.invalid.code == 0 && l.route.auth[0] != '\0' &&
                route_auth_secret(v, s->spec, l.route.auth) == secret)
                return sw_err_set(err, SW_E_PRECONDITION,
                                  "secret '%s' is in use by the route %.200s of service %s",
                                  secret->name, l.route.name, s->spec->annotations->name);
        }
    }
    return 0;
}

/* ---- warnings -------------------------------------------------------------------------------- */

/* @text is owned, and may be NULL. */
static void add_warning(struct sw_strs *out, char *text)
{
    if (text != NULL && out->n < SW_LABEL_WARNINGS_MAX)
        sw_strs_take(out, text);
    else
        sw_free(text);
}

static void warn(struct sw_strs *out, const char *route, const char *why)
{
    add_warning(out, sw_asprintf("The route %s is not served: %s.", route, why));
}

static bool has_route(const struct view *v, const Swarm__V1__ServiceSpec *spec, const char *name)
{
    struct route_label l = { 0 };

    while (route_label_next(v, spec, &l)) {
        if (strcmp(l.route.name, name) == 0)
            return true;
    }
    return false;
}

static bool is_listed(const char *list, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *all = sw_asprintf(",%s,", list);
    SW_CLEANUP(sw_free_ptr) char *item = sw_asprintf(",%s,", name);

    return strstr(all, item) != NULL;
}

/* The keys of @names are route names. The stored status follows a change of the labels with a delay. */
static void warn_of_owners(const struct view *v, const char *service, const struct sw_map *names,
                           const char *removed, struct sw_strs *out)
{
    const struct view_object *self = view_by_name(v, VIEW_SERVICE, service);

    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);
        const Swarm__V1__Service *s = o->msg;

        for (size_t i = 0; o != self && i < s->n_routes; i++) {
            SW_CLEANUP(sw_free_ptr) char *why = NULL;

            if (!s->routes[i]->owner || sw_strmap_get(names, s->routes[i]->name) == NULL ||
                !has_route(v, s->spec, s->routes[i]->name) || is_listed(removed, o->name))
                continue;
            why = sw_asprintf("the service %s already has it", s->spec->annotations->name);
            warn(out, s->routes[i]->name, why);
        }
    }
}

/* With a mount, start-first may be harmful, so it is not suggested. */
static bool has_avoidable_downtime(const Swarm__V1__ServiceSpec *spec)
{
    return mode_is_replicated(spec) && spec->replicated->replicas == 1 &&
           spec->task->container->n_mounts == 0 &&
           (spec->update == NULL ||
            spec->update->order == SWARM__V1__UPDATE_CONFIG__ORDER__STOP_FIRST);
}

static bool has_two_versions(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                             const Swarm__V1__ServiceSpec *was)
{
    const struct view_service *s =
        view_as_service(view_by_name(v, VIEW_SERVICE, was->annotations->name));

    return !spec_same_task(spec->task, was->task) || (s != NULL && rollout_is_unpromoted(s->s));
}

/* Finds the route of @routes, which maps names to labels, that gets the requests of @old. */
static bool find_successor(const struct sw_map *routes, const struct sw_route *old,
                           struct sw_route *out)
{
    const struct route_patterns p = route_patterns_of(old->name);
    const char *path = strchrnul(old->name, '/');
    const char *text = NULL;
    struct sw_err ignored;

    for (size_t i = 0; text == NULL && i < ROUTE_PATTERNS; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s%s", p.hosts[i], path);
        char *slash;

        while ((text = sw_strmap_get(routes, name)) == NULL && (slash = strrchr(name, '/')) != NULL)
            *slash = '\0';
    }
    return text != NULL && sw_route_parse(text, out, &ignored) == 0 && out->redirect[0] == '\0';
}

static char *describe_loss(const char *route, const char *option, const char *effect,
                           bool has_old_tasks)
{
    if (has_old_tasks)
        return sw_asprintf("The route %s loses its option %s at once, also for the old tasks. If "
                           "they need it, keep it until they have been replaced.",
                           route, option);
    return sw_asprintf("The route %s loses its option %s, so it %s.", route, option, effect);
}

static char *describe_new_backend(const struct sw_route *old, const struct sw_route *next)
{
    if (strcmp(old->name, next->name) != 0 ||
        (old->port == next->port && old->protocol == next->protocol))
        return NULL;
    return sw_asprintf("The route %s uses %sport %u at once, also for the old tasks, so requests "
                       "may fail, or reach only the new tasks, during this update.",
                       old->name, old->protocol != next->protocol ? "the new protocol on " : "",
                       next->port);
}

/* A route belongs to the service, not to a version of its tasks. */
static void warn_of_changes(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                            const Swarm__V1__ServiceSpec *was, struct sw_strs *out)
{
    const bool has_old_tasks = has_two_versions(v, spec, was);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map routes = { 0 };
    struct route_label l = { 0 };
    struct route_label old = { 0 };
    struct sw_route next;

    /* An invalid label counts, because it keeps its path from a shorter route. */
    while (route_label_next(v, spec, &l) && l.next <= count_service_labels(spec)) {
        sw_strs_add(&names, l.route.name);
        sw_strmap_set(&routes, names.v[names.n - 1], spec->annotations->labels[l.next - 1]->value);
    }
    while (route_label_next(v, was, &old)) {
        if (old.invalid.code != 0 || old.route.redirect[0] != '\0' ||
            !find_successor(&routes, &old.route, &next))
            continue;
        if (old.route.auth[0] != '\0' && next.auth[0] == '\0')
            add_warning(out,
                        describe_loss(old.route.name, "auth", "requires no login", has_old_tasks));
        if (old.route.n_allow > 0 && next.n_allow == 0)
            add_warning(
                out, describe_loss(old.route.name, "allow", "admits every address", has_old_tasks));
        if (has_old_tasks)
            add_warning(out, describe_new_backend(&old.route, &next));
    }
}

void route_labels_warn(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                       const Swarm__V1__ServiceSpec *was, struct route_request r,
                       struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    struct route_label l = { 0 };
    struct sw_err why;

    if (!route_labels_exist(spec) || spec->annotations == NULL)
        return;
    if (https_settings(v) == NULL) {
        sw_strs_add(out, "Routes have no effect until you run \"swarm https enable\".");
        return;
    }
    while (route_label_next(v, spec, &l)) {
        if (l.invalid.code == SW_E_UNSUPPORTED)
            warn(out, l.route.name, l.invalid.msg);
        if (l.invalid.code != 0)
            continue;
        if (sw_strmap_get(&seen, l.route.name) != NULL)
            warn(out, l.key, "another label of the service has the same host and path");
        else if (l.route.auth[0] != '\0' && !r.secrets_change &&
                 route_auth_read(v, spec, l.route.auth, NULL, &why) < 0)
            warn(out, l.route.name, why.msg);
        sw_strs_add(&names, l.route.name);
        sw_strmap_set(&seen, names.v[names.n - 1], spec->annotations->labels[l.next - 1]->value);
    }
    if (route_labels_exist(was))
        warn_of_changes(v, spec, was, out);
    warn_of_owners(v, spec->annotations->name, &seen, r.removed != NULL ? r.removed : "", out);
    if (!route_labels_exist(was) && has_avoidable_downtime(spec) &&
        route_labels_need_ingress(v, spec))
        sw_strs_add(out, "With one replica, the route answers 503 during an update. Use two "
                         "replicas or the update order start-first.");
}
