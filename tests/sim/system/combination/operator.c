/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system/combination/operator.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/system/combination/load.h"
#include "tests/sim/system/combination/spec.h"
#include "tests/sim/system/combination/state.h"

#define SERVICES_MAX 5
#define ATTEMPTS_MAX 60 /* of a command that must succeed */

struct file {
    json_t *spec;
    json_t *earlier; /* see spec.h */
};

/* Never freed, because it may be repeated. */
struct command {
    void (*send)(const struct command *c);
    struct file *file;
    const struct node *node;
    const char *argument;
};

static struct file files[SERVICES_MAX];
static size_t n_files;
static uintptr_t acknowledged_revision; /* the latest of any file */

static const struct view_service *service_of(const struct file *f)
{
    return view_as_service(view_by_name(cluster.committed, VIEW_SERVICE, spec_name(f->spec)));
}

static const char *revision_of(const struct file *f)
{
    return json_string_value(json_object_get(json_object_get(f->spec, "Labels"), SPEC_REVISION));
}

/* ---- requests -------------------------------------------------------------------------------- */

static void on_deployed(void *revision, int status, json_t *body)
{
    const char *message = json_string_value(json_object_get(body, "message"));

    if (status == 200)
        acknowledged_revision = SW_MAX(acknowledged_revision, (uintptr_t)revision);
    cluster.count.updates += status == 200;
    if (status == 400 && strstr(message, "does not have a previous spec") == NULL)
        sim_fail("a valid specification is refused: %s", message);
}

/* The argument is appended to the query. */
static void send_file(const struct command *c)
{
    const struct view_service *s = service_of(c->file);
    json_t *spec = json_incref(c->file->spec);
    char *text = json_dumps(spec, JSON_COMPACT);
    const uintptr_t revision = strtoul(revision_of(c->file), NULL, 10);

    sim_note("deploy%s %s", c->argument, text);
    free(text);
    if (s == NULL)
        client_call(client_any_manager(), spec, on_deployed, NULL, "POST", "/services/create");
    else
        client_call(client_any_manager(), spec, on_deployed, (void *)revision, "POST",
                    "/services/%s/update?version=%" PRIu64 "%s", s->o->name, s->s->meta->version,
                    c->argument);
}

static void send_verb(const struct command *c)
{
    client_call(client_any_manager(), NULL, NULL, NULL, "POST", "/services/%s/%s",
                spec_name(c->file->spec), c->argument);
}

static void send_removal(const struct command *c)
{
    client_call(client_any_manager(), NULL, NULL, NULL, "DELETE", "/services/%s",
                spec_name(c->file->spec));
}

static void on_read_for_scaling(void *arg, int status, json_t *service)
{
    json_t *spec = json_object_get(service, "Spec");
    json_t *version = json_object_get(json_object_get(service, "Version"), "Index");
    const struct file *f = arg;

    if (status != 200)
        return;
    sim_note("scale %s", spec_name(spec));
    (void)json_object_set(spec, "Mode", json_object_get(f->spec, "Mode"));
    client_call(client_any_manager(), json_incref(spec), on_deployed, NULL, "POST",
                "/services/%s/update?version=%lld", spec_name(spec), json_integer_value(version));
}

/* Like "service scale", this edits the stored specification, which may differ from the file. */
static void send_scale(const struct command *c)
{
    client_call(client_any_manager(), NULL, on_read_for_scaling, c->file, "GET", "/services/%s",
                spec_name(c->file->spec));
}

static void send_availability(const struct command *c)
{
    const struct view_node *n = node_object(c->node);

    if (n != NULL)
        client_call(client_any_manager(),
                    json_pack("{s:s,s:s}", "Role", c->node->is_manager ? "manager" : "worker",
                              "Availability", c->argument),
                    NULL, NULL, "POST", "/nodes/%s/update?version=%" PRIu64, n->o->id,
                    n->n->meta->version);
}

/* ---- random commands ------------------------------------------------------------------------- */

static void send_and_repeat(void *command)
{
    const struct command *c = command;

    if (!cluster.clients_active)
        return;
    c->send(c);
    if (sim_chance(40))
        (void)sim_post(NULL, sim_spread(SIM_MS(10), SIM_S(10)), send_and_repeat, command);
}

static const char *choose_verb(const struct view_service *s)
{
    if (s == NULL || s->s->stopped_ns != 0)
        return "start";
    if (awaits_promotion(s->s))
        return "promote";
    if (s->s->cron != NULL)
        return SIM_PICK("run", "run", "run", "stop");
    return SIM_PICK("promote", "restart", "start", "stop");
}

void operator_act(void)
{
    struct file *f = &files[sim_below(n_files)];
    struct command *c = sim_alloc(sizeof(*c));
    const uint64_t percent = sim_below(100);

    *c = (struct command){ .send = send_file, .file = f, .argument = "" };
    if (percent < 30) {
        spec_change_image(f->spec, sim_chance(55));
    } else if (percent < 42) {
        spec_change_setting(f->spec, f->earlier);
    } else if (percent < 48) {
        c->argument = "&rollback=previous";
    } else if (percent < 58) {
        spec_scale(f->spec);
        c->send = send_scale;
    } else if (percent < 78) {
        c->send = send_verb;
        c->argument = choose_verb(service_of(f));
    } else if (percent < 90) {
        c->send = send_availability;
        c->node = cluster.nodes[sim_below(cluster.n_nodes)];
        c->argument = sim_chance(40) ? "drain" : "active";
    } else {
        load_set(sim_chance(70)); /* and the unchanged file is deployed */
    }
    send_and_repeat(c);
}

/* ---- commands that must succeed -------------------------------------------------------------- */

static void attempt(const struct command *c, unsigned earlier_attempts)
{
    if (earlier_attempts == ATTEMPTS_MAX)
        sim_fail("liveness: a command for %s has no effect",
                 c->file != NULL ? spec_name(c->file->spec) : c->node->host.name);
    c->send(c);
    sim_run(SIM_MS(500));
}

/* The service may no longer have the revision: a failed dependency rolls an update back at once. */
static bool is_deployed(const struct file *f)
{
    const struct view_service *s = service_of(f);

    return s != NULL && (label_is(s->s, SPEC_REVISION, revision_of(f)) ||
                         strtoul(revision_of(f), NULL, 10) == acknowledged_revision);
}

static void deploy(struct file *f)
{
    for (unsigned k = 0; !is_deployed(f); k++)
        attempt(&(struct command){ send_file, f, NULL, "" }, k);
}

void operator_start(void)
{
    json_auto_t *all = json_array();

    n_files = (size_t)sim_between(3, SERVICES_MAX);
    for (struct file *f = files; f < files + n_files; f++) {
        f->earlier = json_copy(all);
        f->spec = spec_new(f->earlier);
        (void)json_array_append(all, f->spec);
        deploy(f);
    }
}

void operator_set_availability(const struct node *n, bool active)
{
    for (unsigned k = 0; is_drained(node_object(n)) == active; k++)
        attempt(&(struct command){ send_availability, NULL, n, active ? "active" : "drain" }, k);
}

void operator_repair(void)
{
    for (struct file *f = files; f < files + n_files; f++) {
        for (unsigned k = 0; service_of(f)->s->stopped_ns != 0; k++)
            attempt(&(struct command){ send_verb, f, NULL, "start" }, k);
        spec_change_image(f->spec, true);
        deploy(f);
    }
}

void operator_promote_all(void)
{
    for (struct file *f = files; f < files + n_files; f++) {
        for (unsigned k = 0; awaits_promotion(service_of(f)->s); k++)
            attempt(&(struct command){ send_verb, f, NULL, "promote" }, k);
    }
}

static bool is_busy(const struct view_service *s)
{
    if (s == NULL)
        return false;
    each_task(t, s)
    {
        if (status_wanted(t->t) && is_bad_image(task_image(t)))
            return true;
    }
    return s->s->cron != NULL || is_bad_image(service_image(s->s));
}

void operator_remove_busy_services(void)
{
    for (struct file *f = files; f < files + n_files; f++) {
        for (unsigned k = 0; is_busy(service_of(f)); k++)
            attempt(&(struct command){ send_removal, f, NULL, NULL }, k);
    }
}
