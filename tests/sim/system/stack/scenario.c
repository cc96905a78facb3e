/* SPDX-License-Identifier: Apache-2.0
 * scenario.c - a stack ends on one release, wherever its client is cut off or its leader dies.
 *
 * Each round deploys a random release that adds, changes, renames and removes services and exchanges their ports, or
 * two at once, or rolls back. Every release has a step, which shares a project volume with some services, and with one
 * that only the first release lists. Some releases crash, or their step does.
 *
 * The client's connection is cut at a random time while its request is handled. The leader is killed after a random number
 * of entries, or of writes of the stack's record, which are the steps of its loop. At rest, the services, their ports, their
 * config, their files and their running tasks must be those of one release that the responses allow, and no task of an
 * unchanged service may have been replaced. The check reads the stack's record only to know when it is at rest. */
#include "tests/sim/system/scenario.h"

#include <stdio.h>
#include <string.h>

#include "common/base/base64.h"
#include "common/rules/service/project_files.h"
#include "manager/view/predicates.h"
#include "manager/view/revision.h"
#include "manager/view/stack/stack.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/network.h"
#include "tests/sim/system/stack/files.h"

#define ROUNDS      8
#define NAMES       5
#define FIRST_PORT  8001
#define ENTRIES_MAX 120 /* about those of a whole deploy */
#define WRITES_MAX  14  /* of the record, likewise with a withdrawal */
#define STACK       "shop"
#define FILES_PART  STACK ".files-"
#define STEP        STACK "_migrate"
#define KEPT        STACK "_extra"

struct release {
    struct {
        unsigned version; /* 0: the release lacks it */
        unsigned port;    /* 0: none */
        bool uses_config, uses_files, depends_on_earlier, awaits_step, crashes;
    } services[NAMES];
    unsigned config, files;
    bool step_crashes;
};

struct request {
    struct release release;
    uint64_t base;
    bool is_answered, is_accepted, is_refused;
};

static struct release
    history[2 * ROUNDS + 1]; /* those that have worked, as rollbacks go back through them */
static size_t n_history;
static unsigned versions;

/* ---- releases -------------------------------------------------------------------------------- */

static bool crashes(const struct release *r)
{
    for (unsigned i = 0; i < NAMES; i++) {
        if (r->services[i].version != 0 && r->services[i].crashes)
            return true;
    }
    return r->step_crashes;
}

static struct release next_release(void)
{
    struct release r = n_history > 0 ? history[n_history - 1] : (struct release){ .config = 1 };
    const unsigned a = (unsigned)sim_below(NAMES), b = (unsigned)sim_below(NAMES);
    unsigned port;

    for (unsigned i = 0; i < NAMES; i++) {
        if (sim_chance(50) && (n_history > 0 || i != a) && i != b)
            continue;
        r.services[i].version = sim_chance(25) && i != b ? 0 : ++versions;
        r.services[i].uses_config = sim_chance(40);
        r.services[i].depends_on_earlier = sim_chance(40);
        r.services[i].uses_files = sim_chance(50);
        r.services[i].awaits_step = sim_chance(r.services[i].uses_files ? 80 : 20);
    }
    for (unsigned i = 0; n_history == 0 && i < 3; i++)
        r.services[i].port = FIRST_PORT + i;
    port = r.services[a].port;
    r.services[a].port = r.services[b].port;
    r.services[b].port = port;
    r.services[b].crashes = n_history > 0 && sim_chance(30);
    if (sim_chance(30))
        r.config = ++versions;
    if (n_history == 0 || sim_chance(60))
        r.files = ++versions;
    r.step_crashes = n_history > 0 && sim_chance(20);
    return r;
}

static void check_uploaded(void *arg, int status, json_t *body)
{
    (void)body;
    *(bool *)arg = status == 201 || status == 409;
}

static void upload(unsigned files)
{
    bool *is_stored = sim_alloc(sizeof(*is_stored));
    char name[32], text[16], data[SW_BASE64_SIZE(sizeof(text))];

    (void)snprintf(name, sizeof(name), FILES_PART "%u", files);
    (void)snprintf(text, sizeof(text), "%u", files);
    sw_base64_format((const uint8_t *)text, strlen(text), data);
    for (int i = 0; i < 20 && !*is_stored; i++) {
        client_call(client_any_manager(),
                    json_pack("{s:s,s:s,s:{s:s,s:s}}", "Name", name, "Data", data, "Labels",
                              "com.docker.stack.namespace", STACK, SW_LABEL_PROJECT_PATH, "./app"),
                    check_uploaded, is_stored, "POST", "/secrets/create");
        sim_run(SIM_S(1));
    }
}

static void add_files(json_t *spec, unsigned files)
{
    json_t *c = json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec");
    char name[32];

    (void)snprintf(name, sizeof(name), FILES_PART "%u", files);
    json_object_set_new(c, "Env", json_pack("[s+]", FILES_VARIABLE, name + strlen(FILES_PART)));
    json_object_set_new(c, "Mounts",
                        json_pack("[{s:s,s:s,s:s,s:{s:b,s:s,s:{s:s}}}]", "Type", "volume", "Source",
                                  FILES_VOLUME, "Target", "/app", "VolumeOptions", "NoCopy", true,
                                  "Subpath", SW_PROJECT_ROOT, "Labels", SW_LABEL_PROJECT_PATH,
                                  "./app"));
    json_object_set_new(c, "Secrets",
                        json_pack("[{s:s,s:{s:s,s:s,s:s,s:i}}]", "SecretName", name, "File", "Name",
                                  SW_PROJECT_PARTS "1-1/app", "UID", "0", "GID", "0", "Mode",
                                  0400));
}

static json_t *sharer_json(const char *name, const char *image, unsigned files)
{
    json_t *spec =
        json_pack("{s:s,s:{s:s},s:{s:{s:s}}}", "Name", name, "Labels", "com.docker.stack.namespace",
                  STACK, "TaskTemplate", "ContainerSpec", "Image", image);

    add_files(spec, files);
    return spec;
}

/* As "swarm deploy" sends it. */
static json_t *step_json(const struct release *r)
{
    json_t *spec =
        sharer_json(STEP, r->step_crashes ? "always-crashes-finishes" : "finishes", r->files);

    json_object_set_new(json_object_get(spec, "TaskTemplate"), "RestartPolicy",
                        json_pack("{s:s}", "Condition", r->files % 2 == 0 ? "none" : "on-failure"));
    json_object_set_new(spec, "UpdateConfig", json_pack("{s:s}", "FailureAction", "continue"));
    return json_pack("{s:o,s:b}", "Spec", spec, "IsStep", true);
}

static json_t *service_json(const struct release *r, unsigned i)
{
    const bool has_earlier =
        r->services[i].depends_on_earlier && i > 0 && r->services[i - 1].version != 0;
    char name[16], image[32], earlier[16], needs[64];
    json_t *spec;

    (void)snprintf(name, sizeof(name), STACK "_%c", 'a' + i);
    (void)snprintf(earlier, sizeof(earlier), STACK "_%c", 'a' + i - 1);
    (void)snprintf(image, sizeof(image), "%s:%u", r->services[i].crashes ? "always-crashes" : "app",
                   r->services[i].version);
    (void)snprintf(needs, sizeof(needs), "%s%s%s", has_earlier ? earlier : "",
                   has_earlier && r->services[i].awaits_step ? "," : "",
                   r->services[i].awaits_step ? STEP ":completed" : "");
    spec = json_pack("{s:s,s:{s:s,s:s*},s:{s:{s:s,s:o*},s:[{s:s}]},s:{s:i,s:I}}", "Name", name,
                     "Labels", "com.docker.stack.namespace", STACK, "swarm.depends-on",
                     needs[0] != '\0' ? needs : NULL, "TaskTemplate", "ContainerSpec", "Image",
                     image, "Configs",
                     r->services[i].uses_config
                         ? json_pack("[{s:s,s:{s:s,s:s,s:s,s:i}}]", "ConfigName", STACK "_conf",
                                     "File", "Name", "/conf", "UID", "0", "GID", "0", "Mode", 0444)
                         : NULL,
                     "Networks", "Target", STACK "_default", "UpdateConfig", "Parallelism", 1,
                     "Monitor", (json_int_t)SIM_S(40));
    if (r->services[i].uses_files)
        add_files(spec, r->files);
    if (r->services[i].port != 0)
        json_object_set_new(spec, "EndpointSpec",
                            json_pack("{s:[{s:i,s:i}]}", "Ports", "TargetPort", 80, "PublishedPort",
                                      r->services[i].port));
    return json_pack("{s:o}", "Spec", spec);
}

static json_t *request_json(const struct release *r, uint64_t base)
{
    char text[16], data[SW_BASE64_SIZE(sizeof(text))];
    json_t *services = json_pack("[o]", step_json(r));

    (void)snprintf(text, sizeof(text), "%u", r->config);
    sw_base64_format((const uint8_t *)text, strlen(text), data);
    for (unsigned i = 0; i < NAMES; i++) {
        if (r->services[i].version != 0)
            json_array_append_new(services, service_json(r, i));
    }
    if (n_history == 0)
        json_array_append_new(services,
                              json_pack("{s:o}", "Spec", sharer_json(KEPT, "extra", r->files)));
    return json_pack("{s:I,s:b,s:b,s:[s*],s:o,s:[{s:s,s:s,s:{s:s}}],s:[{s:s,s:s,s:{s:s}}]}", "Base",
                     (json_int_t)base, "Project", true, "Prune", true, "Keep",
                     n_history > 0 ? KEPT : NULL, "Services", services, "Networks", "Name",
                     STACK "_default", "Driver", "overlay", "Labels", "com.docker.stack.namespace",
                     STACK, "Configs", "Name", STACK "_conf", "Data", data, "Labels",
                     "com.docker.stack.namespace", STACK);
}

/* ---- what runs ------------------------------------------------------------------------------- */

static const struct view_service *service(unsigned i)
{
    char name[16];

    (void)snprintf(name, sizeof(name), STACK "_%c", 'a' + i);
    return view_as_service(view_by_name(cluster.committed, VIEW_SERVICE, name));
}

/* Return: the only task of @s that has not ended, if it runs; otherwise NULL. */
static const struct view_task *only_task(const struct view_service *s)
{
    const struct view_task *found = NULL;

    sw_list_each(l, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);

        if (status_ended(t->t))
            continue;
        if (found != NULL || status_state(t->t) != SWARM__V1__TASK_STATE__TASK_RUNNING)
            return NULL;
        found = t;
    }
    return found;
}

static bool has_config(const Swarm__V1__TaskSpec *t, unsigned wanted)
{
    const struct revision_ref ref = revision_ref_at(t, t->container->n_secrets);
    const Swarm__V1__Config *c = revision_find(cluster.committed, ref.key, ref.number)->msg;
    char text[16];

    (void)snprintf(text, sizeof(text), "%u", wanted);
    return c->spec->data.len == strlen(text) && memcmp(c->spec->data.data, text, strlen(text)) == 0;
}

static bool sees_files(const struct view_task *t, unsigned files)
{
    for (unsigned i = 0; t != NULL && i < cluster.n_nodes; i++) {
        if (node_object(cluster.nodes[i]) == t->node)
            return files_on(cluster.nodes[i]) == files;
    }
    return false;
}

static bool runs(const struct release *r)
{
    const struct view_service *kept =
        view_as_service(view_by_name(cluster.committed, VIEW_SERVICE, KEPT));
    bool has_sharer = false;

    for (unsigned i = 0; i < NAMES; i++) {
        const struct view_service *s = service(i);
        const struct view_task *t = s != NULL ? only_task(s) : NULL;
        const Swarm__V1__TaskSpec *spec = t != NULL ? view_task_spec(t, NULL) : NULL;
        const Swarm__V1__Endpoint *e = s != NULL ? s->s->endpoint : NULL;
        char image[32];

        (void)snprintf(image, sizeof(image), "app:%u", r->services[i].version);
        if (r->services[i].version == 0 && s == NULL)
            continue;
        if (spec == NULL || strcmp(spec->container->image, image) != 0 ||
            strcmp(s->s->spec->task->container->image, image) != 0 ||
            (e != NULL && e->n_ports > 0 ? e->ports[0]->published : 0) != r->services[i].port ||
            (spec->container->n_configs > 0) != r->services[i].uses_config ||
            files_of(spec->container) != (r->services[i].uses_files ? r->files : 0) ||
            (r->services[i].uses_files && !sees_files(t, r->files)) ||
            (r->services[i].uses_config && !has_config(spec, r->config)))
            return false;
        has_sharer |= r->services[i].uses_files;
    }
    if (kept == NULL)
        return r->files == 0;
    /* After a withdrawal or rollback, the step alone cannot install the revision's files. */
    return sees_files(only_task(kept), r->files) ||
           (!has_sharer && sees_files(only_task(kept), files_of(kept->s->spec->task->container)));
}

static const Swarm__V1__Stack *record(void)
{
    return stack_find(cluster.committed, STACK);
}

static void check_at_rest(void)
{
    if (record() != NULL && record()->attempt->phase != STACK_PHASE(DONE))
        sim_fail("stack: it stays in phase %d: %s", record()->attempt->phase,
                 record()->attempt->withdrawal_failure != NULL
                     ? record()->attempt->withdrawal_failure->text
                 : record()->attempt->failure != NULL ? record()->attempt->failure->text
                                                      : "");
    if (manager_leader() == NULL)
        sim_fail("stack: there is no leader");
}

static bool is_unchanged(const struct release *a, const struct release *b, unsigned i)
{
    return a->services[i].version != 0 && a->services[i].version == b->services[i].version &&
           a->services[i].port == b->services[i].port &&
           (!a->services[i].uses_config || a->config == b->config) &&
           (!a->services[i].uses_files || a->files == b->files);
}

/* ---- one round ------------------------------------------------------------------------------- */

static void on_response(void *arg, int status, json_t *body)
{
    struct request *r = arg;

    /* Another request may have been accepted since, and the uploaded files of this one collected. */
    if (json_array_size(json_object_get(body, "Refusals")) > 0 && record() != NULL &&
        record()->serial != r->base &&
        strstr(json_dumps(body, 0), "files of this version are no longer stored") != NULL)
        status = 409;
    else if (json_array_size(json_object_get(body, "Refusals")) > 0 || status == 400)
        sim_fail("stack: a valid request is refused: %s", json_dumps(body, 0));
    r->is_answered = true;
    r->is_accepted |= status == 200;
    r->is_refused = status == 409;
}

static void send_request(struct request *r, bool is_rollback, uint64_t base)
{
    r->is_answered = false;
    r->base = base;
    client_call(client_any_manager(),
                is_rollback ? json_pack("{s:I}", "Base", (json_int_t)base)
                            : request_json(&r->release, base),
                on_response, r, "POST", "/stacks/" STACK "/%s",
                is_rollback ? "rollback" : "deploy");
}

static uint64_t record_version(void)
{
    const Swarm__V1__Resource *r = resource_find(cluster.committed, RESOURCE_STACK, STACK);

    return r != NULL ? r->meta->version : 0;
}

/* It waits for that many entries, and for that many writes of the record. */
static void kill_leader_after(unsigned entries, unsigned writes)
{
    const unsigned until = cluster.count.entries + entries;
    const int64_t deadline_ns = sim.now_ns + SIM_S(120);
    uint64_t version = record_version();
    struct node *leader;

    for (int64_t step_ns = SIM_US(200);
         (cluster.count.entries < until || writes > 0) && sim.now_ns < deadline_ns;
         step_ns = SW_MIN(step_ns + SIM_US(20), SIM_MS(50))) {
        sim_run(step_ns);
        if (writes > 0 && record_version() != version) {
            version = record_version();
            writes--;
            step_ns = SIM_US(200);
        }
    }
    leader = manager_leader();
    if (leader == NULL)
        return;
    if (record() != NULL)
        sim_note("stack: the leader is killed in phase %d%s after %u objects",
                 record()->attempt->phase,
                 record()->attempt->is_withdrawn ? " of a withdrawal" : "",
                 record()->attempt->n_written);
    cluster.count.faults++;
    node_kill_manager(leader);
    node_start_after(leader, sim_between(SIM_MS(100), SIM_S(5)));
}

/* Return: the request whose release runs; NULL if it is the one from before. */
static const struct request *check_outcome(const struct request *all, size_t n,
                                           const struct release *before)
{
    bool must_have_changed = false;
    unsigned n_accepted = 0;

    for (size_t i = 0; i < n; i++) {
        n_accepted += all[i].is_accepted;
        must_have_changed |= all[i].is_accepted && !crashes(&all[i].release);
    }
    if (n_accepted > 1)
        sim_fail("stack: two requests with the same base were accepted");
    for (size_t i = 0; i < n; i++) {
        if (!all[i].is_refused && (n_accepted == 0 || all[i].is_accepted) && runs(&all[i].release))
            return &all[i];
    }
    if (must_have_changed || !runs(before))
        sim_fail("stack: it runs %s", runs(before)
                                          ? "the earlier release after a new one was accepted"
                                          : "no single release");
    return NULL;
}

static void run_round(void)
{
    const struct release before = n_history > 0 ? history[n_history - 1] : (struct release){ 0 };
    const bool is_rollback = n_history > 1 && sim_chance(30);
    const size_t n = !is_rollback && sim_chance(25) ? 2 : 1;
    const uint64_t base = record() != NULL ? record()->serial : 0;
    struct request *requests = sim_alloc(n * sizeof(*requests));
    const unsigned step_starts = files_step_starts();
    const struct request *winner;
    uint64_t tasks[NAMES];

    for (unsigned i = 0; i < NAMES; i++)
        tasks[i] = service(i) != NULL ? only_task(service(i))->o->key : 0;
    for (size_t i = 0; i < n; i++) {
        requests[i].release = is_rollback ? history[n_history - 2] : next_release();
        if (requests[i].release.files != before.files && !is_rollback)
            upload(requests[i].release.files);
    }
    for (size_t i = 0; i < n; i++) {
        send_request(&requests[i], is_rollback, base);
        sim_run(sim_between(0, SIM_MS(3)));
    }
    if (sim_chance(40)) {
        sim_run(sim_spread(SIM_US(20), SIM_MS(10)));
        client_cut_last_call();
    }
    for (unsigned kills = (unsigned)sim_below(3); kills > 0; kills--) {
        if (sim_chance(50))
            kill_leader_after((unsigned)sim_spread(1, ENTRIES_MAX) - 1, 0);
        else
            kill_leader_after(0, 1 + (unsigned)sim_below(WRITES_MAX));
    }
    sim_run(SIM_S(17)); /* the longest timeout of a client */
    if (!requests[0].is_accepted && !requests[0].is_refused && sim_chance(50)) {
        send_request(&requests[0], is_rollback, base);
        sim_run(SIM_S(17));
    }
    scenario_settle_with(check_at_rest);
    winner = check_outcome(requests, n, &before);
    for (unsigned i = 0; i < NAMES; i++) {
        bool is_kept = true;

        for (size_t k = 0; k < n; k++)
            is_kept &= is_unchanged(&before, &requests[k].release, i);
        if (is_kept && only_task(service(i))->o->key != tasks[i])
            sim_fail("stack: the task of the unchanged service %c was replaced", 'a' + i);
    }
    if (is_rollback && files_step_starts() != step_starts)
        sim_fail("stack: a rollback has run the step");
    if (winner != NULL && !is_rollback && files_step_starts() == step_starts)
        sim_fail("stack: a deploy has not run the step");
    if (winner != NULL && is_rollback)
        n_history--;
    else if (winner != NULL)
        history[n_history++] = winner->release;
}

static void check_nothing_is_left(void)
{
    if (view_count(cluster.committed, VIEW_SERVICE) > 0 || record() != NULL ||
        resource_after(cluster.committed, RESOURCE_STACK_ITEM, 0) != NULL ||
        resource_after(cluster.committed, RESOURCE_STACK_MEMBER, 0) != NULL)
        sim_fail("stack: its removal has left something");
}

void scenario_stacks(void)
{
    struct request *removal = sim_alloc(sizeof(*removal));

    cluster.plan = (struct plan){ .managers = 3,
                                  .workers = 1,
                                  .disk_ns = SIM_MS(1),
                                  .snapshot_entries = 100,
                                  .trailing_entries = 20,
                                  .piece_bytes = 64 << 10,
                                  .small_cluster = 100,
                                  .stable = true };
    network = (struct network_settings){ .latency_ns = SIM_US(200),
                                         .send_buffer = 256 << 10,
                                         .packet_max = 1400 };
    cluster.healed = true;
    scenario_form_cluster();
    sim_run(SIM_S(5));
    for (int i = 0; i < ROUNDS; i++)
        run_round();
    if (n_history == 0)
        return;
    client_call(manager_leader(), NULL, on_response, removal, "DELETE", "/stacks/" STACK);
    sim_run(SIM_MS(50));
    kill_leader_after((unsigned)sim_below(4), 0);
    scenario_settle_with(check_nothing_is_left);
}
