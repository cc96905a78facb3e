/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>
#include <time.h>

#include "common/rules/label.h"
#include "common/rules/service/project_files.h"
#include "manager/storage/check/check.h"
#include "manager/storage/claims/alias.h"
#include "manager/storage/claims/decide.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/record.h"
#include "manager/volume/shared_mount.h"
#include "proto/label_list.h"
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

#define DATA MOUNT_CONTENT(HAS_DATA)

static char answered[16384];

/* Return: the warnings, one on each line. */
static const char *ask(struct data_change c)
{
    SW_CLEANUP(data_answer_fini) struct data_answer a = { 0 };
    size_t len = 0;

    c.view = m.view;
    c.now_ns = m.now_ns;
    data_check(&c, &a);
    answered[0] = '\0';
    for (size_t i = 0; i < a.warnings.n; i++)
        len += (size_t)snprintf(answered + len, sizeof(answered) - len, "%s\n", a.warnings.v[i]);
    return answered;
}

/* @s is freed. It is an update if a service has its name. */
static const char *ask_about(Swarm__V1__Service *s, const char *dropped)
{
    const struct view_object *o = view_by_name(m.view, VIEW_SERVICE, s->spec->annotations->name);

    ask((struct data_change){ .service = view_as_service(o), .next = s->spec, .dropped = dropped });
    pb_free(s);
    return answered;
}

/* Return: the refusals of the @count @services, which are freed. */
static const char *refusals(struct data_deploy d, Swarm__V1__Service **services, size_t count)
{
    Swarm__V1__ServiceSpec *specs[4];
    struct data_facts facts[4] = {};
    struct sw_strs out[4] = { 0 };
    size_t len = 0;

    for (size_t i = 0; i < count; i++) {
        specs[i] = services[i]->spec;
        facts[i] = d.facts != nullptr ? d.facts[i] : facts[i];
        facts[i].declared = aliases_apply(m.view, specs[i], d.is_rollback);
    }
    d.facts = facts;
    d.view = m.view;
    d.specs = specs;
    d.n_specs = count;
    data_refuse(&d, out);
    answered[0] = '\0';
    for (size_t i = 0; i < count; i++) {
        for (size_t k = 0; k < out[i].n; k++)
            len += (size_t)snprintf(answered + len, sizeof(answered) - len, "%s\n", out[i].v[k]);
        sw_strs_fini(&out[i]);
        pb_free(facts[i].declared);
        pb_free(services[i]);
    }
    return answered;
}

static const char *request(Swarm__V1__Service *s)
{
    return refusals((struct data_deploy){ 0 }, &s, 1);
}

static const char *deploy_both(Swarm__V1__Service *a, Swarm__V1__Service *b)
{
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE },
                    (Swarm__V1__Service *[]){ a, b }, 2);
}

static void expect(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", part, text);
}

static Swarm__V1__Mount *last_mount(Swarm__V1__Service *s)
{
    return s->spec->task->container->mounts[s->spec->task->container->n_mounts - 1];
}

/* A service in the stack that its name begins with. A @source with a slash is a path of the host. */
static Swarm__V1__Service *with(const char *name, const char *source)
{
    Swarm__V1__Service *s = mounting(build_service(name, 1), source);
    SW_CLEANUP(sw_free_ptr) char *stack = sw_strndup(name, strcspn(name, "_"));

    build_image(s, "postgres:16");
    build_label(s, SW_LABEL_STACK, stack);
    pb_set_string(&last_mount(s)->target, "/data");
    if (source[0] == '/')
        last_mount(s)->type = SWARM__V1__MOUNT__TYPE__BIND;
    return s;
}

static Swarm__V1__Service *labelled(Swarm__V1__Service *s, const char *key, const char *value)
{
    build_label(s, key, value);
    return s;
}

static Swarm__V1__Service *imaged(Swarm__V1__Service *s, const char *image)
{
    build_image(s, image);
    return s;
}

static Swarm__V1__Service *volume_labelled(Swarm__V1__Service *s, const char *key,
                                           const char *value)
{
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&label->key, key);
    pb_set_string(&label->value, value);
    pb_add(&last_mount(s)->n_volume_labels, &last_mount(s)->volume_labels, label);
    return s;
}

/* Its stack file declares the last volume, and not as external. */
static Swarm__V1__Service *declaring(Swarm__V1__Service *s)
{
    return volume_labelled(s, SW_LABEL_STACK, view_label(s->spec->annotations, SW_LABEL_STACK));
}

static Swarm__V1__Service *of_project(Swarm__V1__Service *s)
{
    pb_set_string(&last_mount(s)->volume_subpath, SW_PROJECT_ROOT);
    last_mount(s)->subpath_enabled = true;
    return volume_labelled(s, SW_LABEL_PROJECT_PATH, "./data");
}

static Swarm__V1__Service *also(Swarm__V1__Service *s, const char *source)
{
    pb_set_string(&last_mount(mounting(s, source))->target, "/also");
    if (source[0] == '/')
        last_mount(s)->type = SWARM__V1__MOUNT__TYPE__BIND;
    return s;
}

static Swarm__V1__Service *reading(Swarm__V1__Service *s)
{
    last_mount(s)->read_only = true;
    return s;
}

static Swarm__V1__Service *on_n0(Swarm__V1__Service *s)
{
    build_constraint(s, "node.hostname==n0");
    return s;
}

static Swarm__V1__Service *replicas(Swarm__V1__Service *s, uint64_t count)
{
    s->spec->replicated->replicas = count;
    return s;
}

static Swarm__V1__Service *spread(Swarm__V1__Service *s)
{
    build_constraint(s, "node.hostname!=none");
    s->spec->task->placement->max_replicas = 1;
    return s;
}

static void set_content(uint64_t node, const char *name, Swarm__V1__MountContent content)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    for (size_t i = 0; i < d->n_volumes; i++) {
        if (strcmp(d->volumes[i]->name, name) == 0)
            d->volumes[i]->content = content;
    }
    model_commit(&m, x);
    run();
}

static uint64_t deploy(Swarm__V1__Service *s, const char *dropped)
{
    uint64_t key;

    rename_begin(m.view, s, (struct rename_file){ .dropped = dropped });
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

static bool runs(uint64_t service)
{
    return status_state(task(service, 1)) == TASK_STATE(RUNNING);
}

/* Replaces the report of the node of the first task. */
static void report_mount(uint64_t service, const char *host_path, Swarm__V1__NodeMount found)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, task(service, 1)->node);
    Swarm__V1__NodeMount *mount = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&mount->service, view_service(m.view, service)->s->spec->annotations->name);
    pb_set_string(&mount->target, "/data");
    pb_set_string(&mount->host_path, host_path);
    mount->content = found.content;
    mount->unchanged = found.unchanged;
    while (d->n_mounts > 0)
        pb_free(d->mounts[--d->n_mounts]);
    pb_add(&d->n_mounts, &d->mounts, mount);
    model_commit(&m, x);
}

static void import(uint64_t node, const char *name)
{
    report(node, name, IDENTITY(.id = 7, .imported_ns = 1, .token = 9));
    set_content(node, name, DATA);
}

static Swarm__V1__Service *with_option(Swarm__V1__Service *s, const char *key, const char *value)
{
    Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&option->key, key);
    pb_set_string(&option->value, value);
    pb_add(&last_mount(s)->n_volume_driver_opts, &last_mount(s)->volume_driver_opts, option);
    return s;
}

/* ---- the rule about a stack's data ----------------------------------------------------------- */

static void update_claims(const char *stack)
{
    struct txn *x = model_begin(&m);

    claims_update(m.view, stack, m.now_ns, x);
    if (txn_len(x) > 0)
        model_commit(&m, x);
    else
        txn_free(x);
}

/* Creates or updates @s as the API does, and then runs the leader's loop for claims. */
static uint64_t apply(Swarm__V1__Service *s)
{
    SW_CLEANUP(sw_free_ptr) char *stack = sw_strdup(stack_name_of(s->spec->annotations));
    const struct view_service *stored = view_service_by_name(m.view, s->spec->annotations->name);
    uint64_t key;

    pb_free(aliases_apply(m.view, s->spec, false));
    if (stored != nullptr) {
        model_delete(&m, stored->o->key);
        run();
    }
    key = deploy(s, "");
    update_claims(stack);
    return key;
}

static void remove_service(const char *stack, const char *name)
{
    model_delete(&m, view_service_by_name(m.view, name)->o->key);
    run();
    update_claims(stack);
}

/* Runs the command in the last refusal's line "To @remedy". */
static void obey(const char *remedy)
{
    const char *line = strstr(answered, remedy);
    SW_CLEANUP(sw_free_ptr) char *command = nullptr;
    SW_CLEANUP(sw_strs_fini) struct sw_strs words = {};
    SW_CLEANUP(claims_decision_fini) struct claims_decision d = { .view = m.view };
    struct sw_err err;
    struct txn *x;

    assert_non_null(line);
    line = strstr(line, "run: swarm stack ") + strlen("run: swarm stack ");
    command = sw_strndup(line, strcspn(line, "\n"));
    for (char *rest = command, *word; (word = strsep(&rest, " ")) != nullptr;)
        sw_strs_add(&words, word);
    d.stack = words.v[1];
    d.all = claims_now(m.view, d.stack, m.now_ns);
    for (size_t i = 2; i < words.n; i++) {
        const bool passes = strcmp(words.v[0], "claim") == 0;

        if ((passes ? claims_pass(&d, words.v[i], words.v[i + 1], &err)
                    : claims_release(&d, words.v[i], &err)) < 0)
            fail_msg("%s", err.msg);
        i += passes;
    }
    claims_write(m.view, d.stack, d.all, x = model_begin(&m));
    model_commit(&m, x);
    update_claims(d.stack);
}

/* Return: the source that @s, which is freed, would get at /data; "none" without a mount. */
static const char *source_for(Swarm__V1__Service *s)
{
    static char source[256];
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ServiceSpec *declared = aliases_apply(m.view, s->spec, false);
    const Swarm__V1__Mount *mount = source_mount_at(s->spec, "/data");

    (void)snprintf(source, sizeof(source), "%s%s%s", mount != nullptr ? mount->source : "none",
                   mount != nullptr && *mount->volume_subpath != '\0' ? "/" : "",
                   mount != nullptr ? mount->volume_subpath : "");
    pb_free(s);
    return source;
}

static Swarm__V1__Service *without_mount(const char *name)
{
    Swarm__V1__Service *s = with(name, "");

    pb_free(last_mount(s));
    s->spec->task->container->n_mounts = 0;
    return s;
}

static Swarm__V1__Service *at(Swarm__V1__Service *s, const char *target)
{
    pb_set_string(&last_mount(s)->target, target);
    return s;
}

static Swarm__V1__Service *alone(Swarm__V1__Service *s)
{
    pb_free(s->spec->annotations->labels[--s->spec->annotations->n_labels]);
    return s;
}

/* A whole deploy that has only @s, and removes the services @dropped. */
static const char *replacing(const char *dropped, Swarm__V1__Service *s)
{
    return refusals(
        (struct data_deploy){ .dropped = dropped, .prunes = true, .scope = DATA_DEPLOY_WHOLE }, &s,
        1);
}

/* Likewise, with an image whose only VOLUME is @path, or that has none if that is NULL. */
static const char *with_image(const char *dropped, Swarm__V1__Service *s, const char *path)
{
    SW_CLEANUP(data_facts_fini) struct data_facts facts = { .knows_image = true };

    if (path != nullptr)
        sw_strs_add(&facts.image_volumes, path);
    return refusals(
        (struct data_deploy){
            .dropped = dropped, .prunes = true, .scope = DATA_DEPLOY_WHOLE, .facts = &facts },
        &s, 1);
}

static void renamed_volume_is_refused_until_its_claim_is_passed_on(void **)
{
    apply(with("s_db", "s_old"));
    assert_string_equal(request(with("s_db", "s_old")), "");
    assert_string_equal(
        request(with("s_db", "s_new")),
        "service s_db would start with the new, empty volume s_new at /data, while its data is in "
        "volume s_old on n0\n"
        "  To continue with the data, run: swarm stack claim s s_old s_new\n"
        "  To start empty, run: swarm stack release s s_db:s_old\n");
    obey("To continue");
    assert_string_equal(request(with("s_db", "s_new")), "");
    assert_string_equal(source_for(with("s_db", "s_new")), "s_old");
    assert_string_equal(source_for(with("s_cron", "s_new")), "s_old");
    assert_string_equal(source_for(with("t_db", "s_new")), "s_new");
    apply(with("s_db", "s_new"));
    assert_string_equal(request(with("s_db", "s_old")), "");
    expect(request(with("s_db", "s_third")), "swarm stack claim s s_old s_third\n");
}

static void volume_that_a_user_has_created_ends_the_refusal(void **)
{
    apply(with("s_db", "s_old"));
    report(n[1], "s_new", IDENTITY(.id = 7));
    set_content(n[1], "s_new", MOUNT_CONTENT(EMPTY));
    expect(request(with("s_db", "s_new")), "would start");
    report(n[2], "s_new", IDENTITY(.id = 8, .requested = true));
    set_content(n[2], "s_new", MOUNT_CONTENT(EMPTY));
    assert_string_equal(request(with("s_db", "s_new")), "");
    assert_string_equal(ask_about(with("s_db", "s_new"), ""),
                        "service s_db no longer mounts volume s_old, whose data stays on n0 until "
                        "you remove it\n");
}

static void renamed_service_does_not_return_to_data_that_it_has_left(void **)
{
    apply(with("s_db", "s_old"));
    apply(with("s_db", "s_new"));
    remove_service("s", "s_db");
    apply(with("s_pg", "s_new"));
    expect(request(with("s_pg", "s_old")), "service s_pg would return to the older data");
    apply(with("s_dump", "s_old"));
    expect(request(with("s_pg", "s_old")), "service s_pg would return to the older data");
    apply(with("s_web", "s_files"));
    assert_string_equal(request(with("s_web", "s_old")), "");
}

static void rename_together_with_a_return_is_refused(void **)
{
    apply(with("s_db", "s_old"));
    apply(with("s_db", "s_new"));
    apply(with("s_dump", "s_old"));
    assert_string_equal(replacing("s_db", with("s_pg", "s_new")), "");
    assert_string_equal(
        replacing("s_db", with("s_pg", "s_old")),
        "service s_pg would return to the older data in volume s_old at /data, while the data of "
        "service s_db is in volume s_new on n0\n"
        "  To continue with the data, run: swarm stack claim s s_new s_pg:s_old:/data\n"
        "  To start empty except for that older data, run: swarm stack release s s_db:s_new\n");
    obey("To continue");
    assert_string_equal(replacing("s_db", with("s_pg", "s_old")), "");
}

static void rename_together_with_a_moved_mount_is_refused(void **)
{
    apply(with("s_db", "s_data"));
    expect(replacing("s_db", at(with("s_pg", "s_data"), "/moved")),
           "service s_pg would start without its data at /data, while the data of service s_db");
    obey("To start empty");
    assert_string_equal(replacing("s_db", at(with("s_pg", "s_data"), "/moved")), "");
}

static void new_service_may_mount_shared_data_at_another_path(void **)
{
    apply(with("s_app", "s_static"));
    apply(with("s_nginx", "s_static"));
    assert_string_equal(refusals(
                            (struct data_deploy){
                                .dropped = "s_nginx", .prunes = true, .scope = DATA_DEPLOY_WHOLE },
                            (Swarm__V1__Service *[]){ with("s_app", "s_static"),
                                                      at(with("s_caddy", "s_static"), "/srv") },
                            2),
                        "");
}

static void return_to_data_that_was_left_is_refused(void **)
{
    apply(with("s_db", "s_old"));
    expect(request(with("s_db", "s_new")), "would start");
    obey("To start empty");
    assert_string_equal(request(with("s_db", "s_new")), "");
    apply(with("s_db", "s_new"));
    expect(
        request(with("s_db", "s_old")),
        "service s_db would return to the older data in volume s_old at /data, while its data is "
        "in volume s_new on ");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "s_old")), "s_new");
    assert_string_equal(request(with("s_db", "s_old")), "");
}

static void rollback_to_data_with_an_alias_can_continue_with_the_newer_data(void **)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *restored = with("s_db", "s_data");

    apply(with("s_db", "s_data"));
    expect(request(with("s_db", "s_rows")), "would start");
    obey("To continue");
    import(n[0], "s_v3");
    apply(with("s_db", "s_v3"));
    expect(request(with("s_db", "s_data")), "would return to the older data");
    obey("To continue");
    pb_free(aliases_apply(m.view, restored->spec, true));
    assert_string_equal(last_mount(restored)->source, "s_v3");
}

static Swarm__V1__Service *with_inner(const char *source)
{
    Swarm__V1__Service *s = also(with("s_db", source), "s_outer");

    pb_set_string(&s->spec->task->container->mounts[0]->target, "/outer/data");
    return at(s, "/outer");
}

static void mount_that_moves_onto_the_data_below_it_is_no_switch(void **)
{
    apply(with_inner("s_rows"));
    expect(request(with_inner("s_outer")),
           "would start with volume s_outer at /outer/data, which has the files of another path, "
           "while its data is in volume s_rows");
    obey("To continue");
    assert_string_equal(request(with_inner("s_outer")), "");
}

static void printed_release_undoes_the_printed_claim(void **)
{
    SW_CLEANUP(sw_free_ptr) char *refusal = nullptr;

    apply(with("s_db", "s_old"));
    refusal = sw_strdup(request(with("s_db", "s_new")));
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "s_new")), "s_old");
    (void)snprintf(answered, sizeof(answered), "%s", refusal);
    obey("To start empty");
    assert_string_equal(source_for(with("s_db", "s_new")), "s_new");
    assert_string_equal(request(with("s_db", "s_new")), "");
}

static void claim_for_misspelled_data_is_refused(void **)
{
    SW_CLEANUP(claims_decision_fini) struct claims_decision d = { .view = m.view, .stack = "s" };
    struct sw_err err;

    apply(with("s_db", "s_old"));
    d.all = claims_now(m.view, "s", m.now_ns);
    assert_int_equal(claims_pass(&d, "s_odl", "s_new", &err), SW_E_NOT_FOUND);
}

static void release_counts_once_and_only_for_its_service(void **)
{
    apply(with("s_db", "s_old"));
    apply(with("s_cron", "s_old"));
    expect(request(with("s_db", "s_new")), "would start");
    obey("To start empty");
    expect(request(with("s_cron", "s_new")), "would start");
    apply(with("s_db", "s_new"));
    expect(request(with("s_db", "s_old")), "swarm stack claim s s_new s_db:s_old:/data\n");
    obey("To start empty");
    apply(with("s_db", "s_old"));
    expect(request(without_mount("s_db")), "would start without");
}

static void end_attempt(uint64_t serial, bool is_withdrawn)
{
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    struct txn *x = model_begin(&m);

    attempt.phase = STACK_PHASE(DONE);
    attempt.is_withdrawn = is_withdrawn;
    stack.attempt = &attempt;
    stack.serial = serial;
    stack.good = 1;
    resource_put(x, m.view, RESOURCE_STACK, "s", &stack);
    model_commit(&m, x);
    update_claims("s");
}

static void unused_release_ends_with_the_next_deploy_that_works(void **)
{
    const uint64_t db = apply(with("s_db", "s_old"));
    struct txn *x;

    expect(request(without_mount("s_db")), "would start without");
    obey("To start empty");
    assert_string_equal(request(without_mount("s_db")), "");
    txn_edit_service(x = model_begin(&m), view_service(m.view, db))->spec_version++;
    model_commit(&m, x);
    run();
    update_claims("s");
    expect(request(without_mount("s_db")), "would start without");

    end_attempt(1, false);
    obey("To start empty");
    end_attempt(2, true);
    assert_string_equal(request(without_mount("s_db")), "");
    end_attempt(3, false);
    expect(request(without_mount("s_db")), "would start without");
    remove_service("s", "s_db");
}

static void switch_to_other_data_and_removal_with_the_data_are_accepted(void **)
{
    apply(with("s_db", "s_data"));
    apply(with("s_newdb", "s_data18"));
    assert_string_equal(replacing("s_newdb", with("s_db", "s_data18")), "");
    assert_string_equal(replacing("s_newdb", at(with("s_db", "s_data18"), "/")), "");
    expect(replacing("", at(with("s_db", "s_empty"), "/")), "would start without its data");
    assert_string_equal(replacing("s_newdb", with("s_db", "s_data")), "");
    assert_string_equal(
        with_image("s_db,s_newdb", imaged(without_mount("s_web"), "nginx"), nullptr), "");
    assert_string_equal(replacing("s_db", with("s_pg", "s_data")), "");
}

static void lost_or_moved_mount_is_refused_and_can_be_kept(void **)
{
    Swarm__V1__Service *in_memory = with("s_db", "");

    apply(with("s_db", "s_data"));
    expect(request(at(with("s_db", "s_data"), "/")), "would start without its data at /data");
    expect(answered, "  To start empty at /data, and have the data only at /, run: ");
    expect(request(also(with("s_db", "s_new"), "s_data")), "the new, empty volume s_new");
    last_mount(in_memory)->type = SWARM__V1__MOUNT__TYPE__TMPFS;
    expect(request(in_memory), "would start without");
    expect(with_image("", without_mount("s_db"), "/data"),
           "run: swarm stack claim s s_data s_db:/data\n");
    obey("To continue");
    assert_string_equal(source_for(without_mount("s_db")), "s_data");
    assert_string_equal(source_for(without_mount("s_web")), "none");
    assert_string_equal(source_for(with("s_db", "s_other")), "s_other");
    assert_string_equal(
        source_for(labelled(without_mount("s_db"), "swarm.mount./data", "disposable")), "none");
    assert_string_equal(request(without_mount("s_db")), "");
    strcpy(answered, "run: swarm stack release s s_db:s_data");
    obey("run");
    assert_string_equal(source_for(without_mount("s_db")), "none");
    assert_string_equal(request(without_mount("s_db")), "");
}

static void data_that_is_unwritten_or_disposable_refuses_nothing(void **)
{
    apply(with("s_db", "s_old"));
    assert_string_equal(
        request(labelled(with("s_db", "s_new"), "swarm.mount./data/", "disposable")), "");
    apply(at(with("s_proxy", "s_logs"), "/var/log/nginx"));
    assert_string_equal(request(without_mount("s_proxy")), "");
    assert_string_equal(replacing("s_db", at(with("s_web", "s_access"), "/var/log")), "");
    apply(replicas(with("s_idle", "s_old"), 0));
    assert_string_equal(request(with("s_idle", "s_new")), "");
    set_content(n[0], "s_old", MOUNT_CONTENT(EMPTY));
    assert_string_equal(request(with("s_db", "s_new")), "");
    assert_string_equal(request(without_mount("s_db")), "");
    set_content(task(apply(of_project(with("s_web", "s.old"))), 1)->node, "s.old",
                MOUNT_CONTENT(EMPTY));
    assert_string_equal(request(of_project(with("s_web", "s.new"))), "");
}

static void volume_that_another_service_mounts_is_not_called_unused(void **)
{
    apply(with("s_db", "data"));
    apply(with("s_dump", "data"));
    assert_string_equal(ask_about(build_service("s_dump", 1), ""), "");
}

static void services_with_one_renamed_volume_get_one_refusal(void **)
{
    apply(with("s_web", "s_old"));
    apply(with("s_cron", "s_old"));
    expect(deploy_both(with("s_web", "s_new"), with("s_cron", "s_new")),
           "  To continue with the data, run: swarm stack claim s s_old s_new\n"
           "  To start empty, run: swarm stack release s s_web:s_old s_cron:s_old\n");
}

static void claim_stands_for_all_slots(void **)
{
    apply(replicas(with("s_db", "old-{{.Task.Slot}}"), 2));
    report(n[2], "new-1", IDENTITY(.id = 8, .requested = true));
    expect(request(replicas(with("s_db", "new-{{.Task.Slot}}"), 2)), "empty volume new-2 ");
    assert_string_equal(request(with("s_db", "new-{{.Task.Slot}}")), "");
    expect(request(replicas(with("s_db", "new-{{.Task.Slot}}"), 2)), "in volume old-2 on n1\n");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "new-{{.Task.Slot}}")), "old-{{.Task.Slot}}");
}

static void mount_over_a_written_slot_volume_is_refused(void **)
{
    apply(with("s_db", ""));
    expect(request(with("s_db", "named")), "claim s s_db.data.{{.Task.Slot}} named\n");
    assert_string_equal(request(with("s_db", "s_db.data.{{.Task.Slot}}")), "");
}

static void new_volume_of_the_image_above_written_data_is_refused(void **)
{
    apply(at(with("s_db", "s_data"), "/data/17"));
    assert_string_equal(
        with_image("", imaged(at(with("s_db", "s_data"), "/data/17"), "pg:18"), "/other"), "");
    assert_string_equal(with_image("", at(with("s_db", "s_data"), "/data/17"), "/data"), "");
    expect(with_image("", imaged(at(with("s_db", "s_data"), "/data/17"), "pg:18"), "/data"),
           "a new, empty VOLUME of its image at /data, above /data/17");
    obey("To continue");
    assert_string_equal(
        with_image("", imaged(at(with("s_db", "s_data"), "/data/17"), "pg:18"), "/data"), "");
}

static void renamed_service_is_refused_whatever_its_image_is_called(void **)
{
    apply(with("s_db", ""));
    expect(with_image("s_db", imaged(without_mount("s_pg"), "s_pg:latest"), "/data"),
           "while the data of service s_db is in volume s_db.data.1 on n0\n"
           "  To continue with the data, run: swarm stack claim s s_db.data.{{.Task.Slot}} "
           "s_pg:/data\n");
    expect(replacing("s_db", imaged(without_mount("s_pg"), "unknown")), "if its image keeps data");
    assert_string_equal(with_image("s_db", without_mount("s_pg"), nullptr), "");
    expect(with_image("s_db", without_mount("s_pg"), "/data"), "To continue");
    obey("To continue");
    assert_string_equal(replacing("s_db", without_mount("s_pg")), "");
    remove_service("s", "s_db");
    apply(without_mount("s_pg"));
    expect(with_image("s_pg", without_mount("s_third"), "/data"),
           "s_db.data.{{.Task.Slot}} s_third:/data\n");
}

static void service_that_names_the_slot_volumes_of_another_shares_them(void **)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *old = without_mount("s_db");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *other = without_mount("s_d");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *next = with("s_pg", "s_db.data.{{.Task.Slot}}");

    assert_non_null(shared_mount_find(old->spec, next->spec));
    assert_non_null(shared_mount_find(next->spec, old->spec));
    assert_null(shared_mount_find(next->spec, other->spec));
}

static void name_whose_data_was_passed_on_is_not_shared_by_chance(void **)
{
    apply(with("s_db", "s_a"));
    expect(request(with("s_db", "s_b")), "would start");
    obey("To continue");
    apply(with("s_db", "s_b"));
    assert_string_equal(deploy_both(with("s_db", "s_b"), with("s_cron", "s_b")), "");
    expect(deploy_both(with("s_db", "s_b"), with("s_cache", "s_a")),
           "service s_cache would write to volume s_a at /data, which service s_db has taken over");
    obey("To start empty");
    assert_string_equal(deploy_both(with("s_db", "s_b"), with("s_cache", "s_a")), "");
    assert_string_equal(source_for(with("s_cache", "s_a")), "s_a-2");
    assert_string_equal(source_for(with("s_db", "s_b")), "s_a");
    assert_string_equal(source_for(with("s_db", "s_a")), "s_a"); /* as "service update" sends it */
}

static void service_that_is_replaced_while_another_gets_an_empty_volume_is_refused(void **)
{
    apply(with("s_db", "{{.Service.Name}}"));
    apply(at(with("s_mq", "s_queue"), "/queue"));
    expect(replacing("s_db,s_mq", imaged(with("s_pg", "{{.Service.Name}}"), "redis")),
           "  Also, the data of service s_mq is in volume s_queue on n1\n"
           "  To continue with the data, run: swarm stack claim s s_db s_pg\n"
           "  To start empty, run: swarm stack release s s_db s_queue\n");
    obey("To start empty");
    assert_string_equal(replacing("s_db,s_mq", with("s_pg", "{{.Service.Name}}")), "");
}

static void service_that_dockers_client_has_pruned_counts_at_the_same_path(void **)
{
    apply(without_mount("s_web"));
    apply(with("s_db", "s_data"));
    remove_service("s", "s_db");
    assert_string_equal(request(at(with("s_mq", "s_queue"), "/queue")), "");
    expect(request(with("s_pg", "s_pgdata")), "the data of the removed service s_db");
    expect(request(without_mount("s_db")), "would start without its data");
}

static void folder_is_passed_on_and_not_replaced_by_a_created_one(void **)
{
    uint64_t db = apply(with("s_db", "/srv/db"));
    Swarm__V1__Service *created = with("s_db", "/srv/pg");

    assert_string_equal(request(with("s_db", "named")), "");
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    assert_string_equal(request(with("s_db", "/srv/pg")), "");
    last_mount(created)->create_mountpoint = true;
    expect(request(created), "swarm stack claim s /srv/db /srv/pg\n");
    expect(request(with("s_db", "named")), "swarm stack claim s /srv/db named\n");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "named")), "/srv/db");
    expect(ask((struct data_change){ .node = view_node(m.view, n[0]) }),
           "the only copy of folder /srv/db: service s_db waits");
}

static void relative_mount_passes_its_files_on_but_needs_a_copy_of_a_plain_volume(void **)
{
    import(n[1], "s.data");
    apply(of_project(with("s_web", "s.data")));
    expect(request(with("s_web", "s_files")), "swarm stack claim s s.data s_files\n");
    obey("To continue");
    assert_string_equal(source_for(with("s_web", "s_files")), "s.data/files");
    apply(with("s_db", "s_rows"));
    expect(request(of_project(with("s_db", "s.rows"))),
           "or run: swarm stack stop s && swarm volume export n0/s_rows | swarm volume import "
           "n0/s.rows\n");
}

static char asked[256];

static bool is_named_subpath(const void *unwritten, const char *, const char *subpath)
{
    return strcmp(unwritten, subpath) == 0;
}

static void note_question(const void *, const struct data_subpath *s)
{
    (void)snprintf(asked, sizeof(asked), "%s %s", s->volume, s->subpath);
}

/* The service s_db with @subpath of the volume for the project's directory. */
static Swarm__V1__Service *with_subpath(const char *subpath)
{
    Swarm__V1__Service *s = volume_labelled(with("s_db", "s.root"), SW_LABEL_PROJECT_PATH, ".");

    pb_set_string(&last_mount(s)->volume_subpath, subpath);
    last_mount(s)->subpath_enabled = true;
    return s;
}

static const char *knowing(const char *unwritten, Swarm__V1__Service *s)
{
    asked[0] = '\0';
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE,
                                          .is_unwritten = is_named_subpath,
                                          .ask_node = note_question,
                                          .arg = unwritten },
                    &s, 1);
}

static void
other_path_of_a_written_project_volume_is_refused_unless_its_node_finds_it_unwritten(void **)
{
    import(n[1], "s.root");
    apply(with_subpath("files/data"));
    assert_string_equal(knowing("files/data", with_subpath("files/rows")), "");
    assert_string_equal(knowing("files/data", without_mount("s_db")), "");
    assert_string_equal(asked, "");
    expect(knowing("files/rows", without_mount("s_db")), "would start without its data");
    assert_string_equal(asked, "s.root files/data");
    assert_string_equal(
        knowing("", with_subpath("files/rows")),
        "service s_db would get ./rows instead of ./data at /data, while its data is in volume "
        "s.root on n1\n"
        "  To continue with the data, keep the former mount\n"
        "  To start empty, run: swarm stack release s s_db:s.root\n");
    assert_string_equal(asked, "s.root files/data");
    obey("To start empty");
    assert_string_equal(knowing("", with_subpath("files/rows")), "");
}

static void words_that_a_shell_would_interpret_are_quoted(void **)
{
    apply(at(with("s_db", "s_old"), "/my data"));
    expect(request(without_mount("s_db")), "swarm stack claim s s_old 's_db:/my data'\n");
}

static void service_outside_a_stack_continues_with_a_copy(void **)
{
    deploy(replicas(alone(with("db", "old-{{.Task.Slot}}")), 2), "");
    assert_string_equal(request(alone(without_mount("db"))), "");
    expect(request(replicas(alone(with("db", "new-{{.Task.Slot}}")), 2)),
           "  To continue with the data, keep the former mount, or run: swarm service stop db && "
           "swarm volume export n0/old-1 | swarm volume import n0/new-1 && swarm volume export "
           "n1/old-2 | swarm volume import n1/new-2 && swarm service update --detach --mount-add "
           "source=new-{{.Task.Slot}},target=/data db && swarm service start db\n"
           "  To start empty, run: swarm volume create new-1 && swarm volume create new-2\n");
}

static void data_at_two_paths_is_released_at_one(void **)
{
    apply(with("s_db", "s_old"));
    expect(request(at(with("s_db", "s_old"), "/moved")), "would start without its data at /data");
    obey("To continue");
    apply(at(with("s_db", "s_old"), "/moved"));
    expect(request(at(with("s_db", "s_new"), "/moved")),
           "swarm stack release s s_db:s_old:/moved\n");
    obey("To start empty");
    assert_string_equal(request(at(with("s_db", "s_new"), "/moved")), "");
    assert_string_equal(source_for(at(with("s_db", "s_new"), "/moved")), "s_old");
}

static void return_to_older_data_is_refused_while_it_is_mounted_elsewhere(void **)
{
    apply(with("s_db", "s_old"));
    apply(also(with("s_db", "s_new"), "s_old"));
    expect(request(also(with("s_db", "s_old"), "s_old")), "would return to the older data");
}

static const char *roll_back(Swarm__V1__Service *s)
{
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE, .is_rollback = true }, &s, 1);
}

static void rollback_continues_with_the_data_after_an_earlier_claim(void **)
{
    apply(with("s_db", "s_first"));
    expect(request(with("s_db", "s_second")), "would start");
    obey("To continue");
    apply(with("s_db", "s_third"));
    expect(roll_back(with("s_db", "s_first")), "would return to the older data");
    obey("To continue");
    assert_string_equal(roll_back(with("s_db", "s_first")), "");
}

static void new_place_inside_written_data_is_refused(void **)
{
    apply(with("s_db", "s_data"));
    assert_string_equal(
        request(at(also(with("s_db", "s_data"), "s_inner"), "/data/17")),
        "service s_db would get volume s_inner at /data/17, which hides what it may have written "
        "there, while its data is in volume s_data on n0\n"
        "  To continue with the data, leave out that mount, or use an image without that VOLUME\n"
        "  To start empty at /data/17, and keep the rest, run: swarm stack release s "
        "s_db:s_data\n");
    expect(with_image("", imaged(with("s_db", "s_data"), "db:17"), "/data/17"), "which hides");
    assert_string_equal(request(reading(at(also(with("s_db", "s_data"), "s_inner"), "/data/17"))),
                        "");
    assert_string_equal(request(at(also(with("s_db", "s_data"), "s_inner"), "/data2")), "");
    expect(request(at(also(with("s_db", "s_data"), "s_inner"), "/data/17")), "which hides");
    obey("To start empty");
    assert_string_equal(request(at(also(with("s_db", "s_data"), "s_inner"), "/data/17")), "");
}

static enum data_project project_is(const void *project, const char *)
{
    return *(const enum data_project *)project;
}

static const char *deploy_from(enum data_project project, Swarm__V1__Service *s)
{
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE,
                                          .project_of = project_is,
                                          .arg = &project },
                    &s, 1);
}

static void renamed_stack_is_asked_about_a_mount_that_only_an_alias_gave(void **)
{
    apply(with("old_db", "fixed"));
    expect(request(without_mount("old_db")), "would start without");
    obey("To continue");
    apply(without_mount("old_db"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, at(with("new_db", "fixed"), "/moved")),
           "service new_db would start without its data at /data");
    obey("To continue");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, at(with("new_db", "fixed"), "/moved")), "");
}

static void renamed_stack_does_not_return_to_data_that_it_has_left(void **)
{
    apply(with("old_db", "first"));
    apply(with("old_db", "second"));
    remove_service("old", "old_db");
    apply(with("new_db", "second"));
    assert_null(
        claims_find(claims_stored(m.view, "old"), nullptr, "second", CLAIM_STATE(ORPHANED)));
    expect(request(with("new_db", "first")), "would return to the older data");
}

static void first_deploy_of_a_renamed_stack_does_not_return_either(void **)
{
    apply(with("old_db", "first"));
    apply(with("old_db", "second"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_db", "first")),
           "would return to the older data");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_pg", "first")),
           "would return to the older data");
    obey("To start empty");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_pg", "first")), "");
}

static void declined_data_is_not_offered_at_the_next_rename(void **)
{
    apply(with("old_db", "old_data"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("mid_db", "mid_data")), "the removed stack old");
    obey("To start empty");
    apply(with("mid_db", "mid_data"));
    pass(1);
    remove_service("mid", "mid_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_db", "new_data")), "the removed stack mid");
    assert_null(strstr(answered, "old"));
    obey("To continue");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, also(with("new_db", "new_data"), "new_log")),
                        "");
    apply(with("new_db", "new_data"));
    pass(1);
    remove_service("new", "new_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("last_db", "last_data")), "the removed stack new");
    assert_null(strstr(answered, "old"));
    /* Whoever leaves that too may have meant the first one. */
    obey("To start empty");
    expect(deploy_from(DATA_PROJECT_SAME, with("last_db", "last_data")), "the removed stack old");
}

static void new_volume_above_other_existing_data_offers_no_claim(void **)
{
    apply(at(with("s_db", "s_data"), "/data/17"));
    import(n[0], "s_filled");
    expect(with_image("", imaged(at(with("s_db", "s_filled"), "/data/17"), "db:18"), "/data"),
           "To continue with the data, keep the former mount\n");
}

static void staging_does_not_get_what_production_has_left(void **)
{
    apply(declaring(with("live_db", "first")));
    apply(declaring(with("live_db", "second")));
    assert_string_equal(deploy_from(DATA_PROJECT_UNKNOWN, declaring(with("test_db", "first"))), "");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("test_db", "first")),
                        ""); /* external */
    assert_string_equal(
        deploy_from(DATA_PROJECT_SAME, declaring(with("test_db", "first"))),
        "service test_db would write to volume first at /data, which has earlier data of stack "
        "live\n"
        "  To continue with the data, run: swarm stack claim test first test_db:first:/data\n"
        "  To start empty, run: swarm stack claim test first-2 first\n");
    obey("To continue");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, declaring(with("test_db", "first"))), "");
}

static void continuing_leaves_older_data_to_the_service_that_returns_to_it(void **)
{
    apply(with("s_files", "s_old"));
    apply(with("s_db", "s_data"));
    remove_service("s", "s_files");
    expect(request(with("s_other", "s_other")), "To start empty");
    obey("To start empty");
    expect(deploy_both(with("s_db", "s_old"), with("s_files", "s_old")),
           "s_db would return to the older");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "s_old")), "s_data");
    assert_string_equal(source_for(with("s_files", "s_old")), "s_old");
}

static void move_is_not_advised_while_the_service_has_a_written_folder(void **)
{
    const uint64_t db = apply(on_n0(also(with("s_db", "/srv/db"), "s_log")));
    Swarm__V1__Service *next = with("s_db", "s_log");

    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    apply(on_n2(with("s_web", "s_files")));
    expect(deploy_both(also(next, "s_files"), on_n2(with("s_web", "s_files"))),
           "first deploy only the removal of the folder /srv/db, and run: swarm volume move "
           "n0/s_log n2");
}

/* As if an earlier image of s_db had had the VOLUME @path. */
static void remember_image_volume(const char *path)
{
    Swarm__V1__Volume *record = pb_new(&swarm__v1__volume__descriptor);
    char object[VOLUME_OBJECT_NAME_BYTES];

    volume_object_name("@s_db", object);
    record->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&record->annotations->name, object);
    pb_set_string(&record->name, "@s_db");
    pb_add(&record->n_image_volumes, &record->image_volumes, sw_strdup(path));
    (void)model_create(&m, VIEW_VOLUME, record);
}

static void unwritten_volume_of_an_earlier_image_hides_data_too(void **)
{
    apply(with("s_db", "s_data"));
    remember_image_volume("/data/17");
    expect(with_image("", imaged(with("s_db", "s_data"), "db:17"), "/data/17"), "which hides");
    expect(roll_back(imaged(with("s_db", "s_data"), "db:17")), "which hides");
    assert_string_equal(with_image("", imaged(with("s_db", "s_data"), "db:19"), nullptr), "");
}

static void former_name_does_not_bring_back_its_slot_volume_unasked(void **)
{
    static const char slots[] = "s_db.data--17.{{.Task.Slot}}";

    apply(at(with("s_db", slots), "/data/17"));
    remove_service("s", "s_db");
    apply(with("s_pg", slots));
    remember_image_volume("/data/17");
    expect(replacing("s_pg", with("s_db", slots)), "at /data/17, which hides");
}

static void empty_volume_of_another_service_is_an_empty_place_for_a_new_one(void **)
{
    const struct data_deploy d = { .dropped = "s_db", .prunes = true, .scope = DATA_DEPLOY_WHOLE };

    apply(with("s_db", "s_data"));
    set_content(task(apply(with("s_web", "s_files")), 1)->node, "s_files", MOUNT_CONTENT(EMPTY));
    assert_string_equal(replacing("s_db", with("s_web", "s_files")), "");
    expect(
        refusals(d, (Swarm__V1__Service *[]){ without_mount("s_web"), with("s_pg", "s_files") }, 2),
        "service s_pg would start with the new, empty volume s_files");
}

static void advice_to_move_names_a_copy_that_is_in_the_way(void **)
{
    apply(with("s_db", "s_log"));
    apply(on_n2(with("s_web", "s_files")));
    import(n[2], "s_log");
    expect(deploy_both(also(with("s_db", "s_log"), "s_files"), on_n2(with("s_web", "s_files"))),
           "first remove what is in the way (node n2 already has a volume named s_log");
}

static void declined_data_counts_as_left(void **)
{
    apply(with("old_db", "first"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_db", "second")), "the removed stack old");
    obey("To start empty");
    apply(with("new_db", "second"));
    expect(request(with("new_db", "first")), "would return to the older data");
}

static void renamed_stack_is_refused_also_beside_staging(void **)
{
    apply(also(with("old_db", "old_data"), "old_log"));
    apply(also(with("staging_db", "staging_data"), "staging_log"));
    assert_string_equal(request(with("new_db", "new_data")), "");
    remove_service("old", "old_db");
    apply(with("new_web", "new_logs")); /* Docker's client has got that far */
    assert_string_equal(
        request(also(with("new_db", "new_data"), "new_log")),
        "service new_db would start with the new, empty volume new_data at /data, while the data "
        "of the removed stack old is in volume old_data on n0\n"
        "  Also, service new_db would start with the new, empty volume new_log at /also, while the "
        "data of the removed stack old is in volume old_log on n0\n"
        "  To continue with the data, run: swarm stack claim new old_data new_data old_log "
        "new_log\n"
        "  To start empty, run: swarm stack release new old_data old_log\n");
    obey("To continue");
    assert_string_equal(request(also(with("old_db", "old_data"), "old_log")), "");
    assert_string_equal(request(with("staging_cache", "staging_data2")), "");
    expect(request(with("third_db", "third_data")), "removed stack old");
    apply(also(with("new_db", "new_data"), "new_log"));
    assert_int_equal(claims_stored(m.view, "old")->n_claims, 0);
    assert_string_equal(request(with("third_db", "third_data")), "");
}

static void removed_stack_concerns_only_new_stacks_of_its_project(void **)
{
    apply(with("old_db", "old_data"));
    remove_service("old", "old_db");
    assert_string_equal(deploy_from(DATA_PROJECT_OTHER, with("new_db", "new_data")), "");
    assert_string_equal(deploy_from(DATA_PROJECT_UNKNOWN, with("new_db", "new_rows")), "");
    expect(deploy_from(DATA_PROJECT_UNKNOWN, with("new_pg", "new_data")), "removed stack old");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_db", "old_data")), "");
    assert_string_equal(deploy_both(with("new_db", "new_data"), with("new_dump", "old_data")), "");
    expect(deploy_from(DATA_PROJECT_SAME, at(with("new_pg", "new_rows"), "/rows")),
           "removed stack old");
    obey("To start empty");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_db", "new_data")), "");
    expect(deploy_from(DATA_PROJECT_SAME, with("third_db", "third_data")), "removed stack old");
    expect(deploy_from(DATA_PROJECT_SAME, with("old_pg", "old_rows")),
           "the removed service old_db");
}

static void stack_that_is_deployed_again_is_not_new(void **)
{
    apply(with("old_db", "old_logs"));
    apply(with("s_db", "s_data"));
    remove_service("old", "old_db");
    remove_service("s", "s_db");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, also(with("s_db", "s_data"), "s_logs")), "");
}

static void stack_that_was_a_copy_causes_no_refusal(void **)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *all = nullptr;
    struct txn *x;

    apply(with("copy_db", "copy_data"));
    all = claims_now(m.view, "copy", m.now_ns);
    all->is_copy = true;
    claims_write(m.view, "copy", all, x = model_begin(&m));
    model_commit(&m, x);
    remove_service("copy", "copy_db");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_db", "new_data")), "");
}

static void deletion_of_a_volume_concerns_only_the_records_that_name_it(void **)
{
    apply(also(with("s_db", "s_data-{{.Task.Slot}}"), "s_log"));
    assert_false(claims_depend_on(claims_stored(m.view, "s"), "s_log"));
    expect(request(also(with("s_db", "s_data-{{.Task.Slot}}"), "s_journal")), "would start");
    obey("To continue");
    assert_true(claims_depend_on(claims_stored(m.view, "s"), "s_log"));
    assert_true(claims_depend_on(claims_stored(m.view, "s"), "s_journal"));
    remove_service("s", "s_db");
    assert_true(claims_depend_on(claims_stored(m.view, "s"), "s_data-12"));
    assert_false(claims_depend_on(claims_stored(m.view, "s"), "s_data-x"));
    assert_false(claims_depend_on(claims_stored(m.view, "s"), "t_data-1"));
}

static void claims_end_with_the_data_of_a_removed_stack(void **)
{
    apply(with("s_db", "s_data"));
    remove_service("s", "s_db");
    assert_int_equal(claims_stored(m.view, "s")->claims[0]->state, CLAIM_STATE(ORPHANED));
    vanish(n[0], true);
    run();
    update_claims("s");
    assert_null(resource_find(m.view, RESOURCE_STACK_CLAIMS, "s"));
}

static void stack_that_was_removed_without_claims_is_known_by_its_names(void **)
{
    model_delete(&m, deploy(with("old_db", "old_data"), ""));
    run();
    assert_string_equal(request(with("new_db", "new_rows")), "");
    expect(request(with("new_db", "new_data")), "swarm stack claim new old_data new_data\n");
    obey("To continue");
    assert_string_equal(request(with("new_db", "new_data")), "");
}

static void create_replicated(const char *name, const char *stack)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *record = pb_new(&swarm__v1__replicated_volume__descriptor);
    struct txn *x = model_begin(&m);

    record->config = pb_new(&swarm__v1__replica_config__descriptor);
    record->config->primary = n[0];
    pb_set_string(&record->primary_hostname, "n0");
    label_list_add(&record->n_labels, &record->labels, SW_LABEL_STACK, stack);
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, name, record);
    model_commit(&m, x);
}

static void generate_secret(const char *name, const char *stack)
{
    Swarm__V1__Secret *s = pb_new(&swarm__v1__secret__descriptor);
    Swarm__V1__Annotations *a = pb_new(&swarm__v1__annotations__descriptor);

    pb_set_string(&a->name, name);
    label_list_add(&a->n_labels, &a->labels, SW_LABEL_STACK, stack);
    s->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    s->spec->annotations = a;
    s->spec->generator = pb_new(&swarm__v1__secret_generator__descriptor);
    (void)model_create(&m, VIEW_SECRET, s);
}

/* Return: the secrets that "stack claim new @data new_data" would copy, each followed by its new name. */
static const char *secrets_with(const char *data)
{
    SW_CLEANUP(claims_decision_fini)
    struct claims_decision d = { .view = m.view,
                                 .stack = "new",
                                 .all = claims_now(m.view, "new", 0) };
    static char text[256];
    struct sw_err err;
    size_t len = 0;

    assert_int_equal(claims_pass(&d, data, "new_data", &err), 0);
    text[0] = '\0';
    for (size_t i = 0; i < d.secrets.n; i++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s ", d.secrets.v[i]);
    return text;
}

static void stack_that_was_removed_without_claims_passes_on_replicated_volumes_and_secrets(void **)
{
    const uint64_t web = model_create(&m, VIEW_SERVICE, without_mount("old_web"));

    create_replicated("old_data", "old");
    generate_secret("old_password", "old");
    generate_secret("old_eu_key", "old_eu");
    assert_string_equal(request(with("new_db", "new_data")), "");
    assert_string_equal(secrets_with("old_data"), "");
    model_delete(&m, web);
    assert_string_equal(request(with("new_db", "new_rows")), "");
    assert_string_equal(
        request(with("new_db", "new_data")),
        "service new_db would start with the new, empty volume new_data at /data, while the data "
        "of the removed stack old is in volume old_data on n0\n"
        "  To continue with the data, run: swarm stack claim new old_data new_data\n"
        "  To start empty, run: swarm stack release new old_data\n");
    assert_string_equal(secrets_with("old_data"), "old_password new_password ");
    obey("To start empty");
    assert_string_equal(request(with("new_db", "new_data")), "");
    expect(request(with("third_db", "third_data")), "removed stack old");
    obey("To continue");
    assert_string_equal(source_for(with("third_db", "third_data")), "old_data");
    assert_string_equal(request(with("third_db", "third_data")), "");

    model_delete(&m, deploy(with("old_db", "old_rows"), ""));
    model_delete(&m, deploy(with("old_eu_db", "old_eu_rows"), ""));
    run();
    assert_string_equal(secrets_with("old_rows"), "old_password new_password ");
    assert_string_equal(secrets_with("old_eu_rows"), "old_eu_key new_key ");
}

static void renamed_stack_is_refused_for_its_replicated_volume(void **)
{
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct txn *x = model_begin(&m);
    uint64_t db;

    config.primary = n[0];
    record.config = &config;
    record.primary_hostname = (char[]){ "n0" };
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "old_data", &record);
    model_commit(&m, x);
    db = model_create(&m, VIEW_SERVICE, with("old_db", "old_data"));
    update_claims("old");
    assert_string_equal(request(with("new_db", "new_data")), "");
    model_delete(&m, db);
    update_claims("old");
    expect(request(with("new_db", "new_data")), "swarm stack claim new old_data new_data\n");
    assert_string_equal(request(with("new_db", "new_logs")), "");
}

static void stack_does_not_start_empty_beside_an_import_with_another_prefix(void **)
{
    apply(with("s_web", "s_logs"));
    import(n[1], "old_data");
    import(n[2], "files");
    assert_string_equal(
        request(with("s_db", "s_data")),
        "service s_db would start with the new, empty volume s_data at /data, while imported data "
        "that no service uses is in volume old_data on n1\n"
        "  To continue with the data, run: swarm stack claim s old_data s_data\n"
        "  To start empty, run: swarm stack release s old_data\n");
    expect(request(also(with("s_web", "s_logs"), "s_files")),
           "swarm stack claim s files s_files\n");
    obey("To start empty");
    assert_string_equal(request(also(with("s_web", "s_logs"), "s_files")), "");
    expect(request(with("t_web", "t_files")), "in volume files on n2");
    assert_string_equal(request(with("s_db", "s_other")), "");
    assert_string_equal(request(with("old_db", "old_data")), "");
    assert_string_equal(deploy_both(with("s_db", "s_data"), with("s_dump", "old_data")), "");
    import(n[1], "s_db_rows");
    assert_string_equal(request(with("s_db", "s_rows")), "");
    apply(with("old_db", "old_data"));
    assert_string_equal(request(with("s_db", "s_data")), "");
}

static void import_that_no_task_has_used_is_not_renamed_away(void **)
{
    apply(replicas(with("s_db", "rows"), 0));
    import(n[1], "rows");
    expect(request(with("s_db", "other")), "its data is in volume rows on n1");
}

static void service_whose_constraints_exclude_its_import_does_not_start_empty(void **state)
{
    const Swarm__V1__Task *t;

    (void)state;
    import(n[1], "rows");
    t = task(deploy(on_n2(with("s_db", "rows")), ""), 1);
    assert_int_equal(t->node, 0);
    expect(t->status->err, "swarm volume move rows NODE");
}

static void label_that_changes_the_name_of_a_volume_is_a_rename(void **)
{
    const char *source = "{{index .Service.Labels \"v\"}}";

    apply(labelled(with("s_db", source), "v", "one"));
    expect(request(labelled(with("s_db", source), "v", "two")), "its data is in volume one on n0");
}

static void invalid_name_is_left_to_the_validation(void **)
{
    static const char *const names[] = { "/x", "/", "{{.Task.Slot}}", "a b", "." };

    apply(with("s_db", "s_data"));
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        Swarm__V1__Service *anonymous = with("s_x", ""), *plain = without_mount("s_x");

        pb_set_string(&anonymous->spec->annotations->name, names[i]);
        pb_set_string(&plain->spec->annotations->name, names[i]);
        assert_string_equal(request(anonymous), "");
        assert_string_equal(with_image("", plain, "/data"), "");
    }
}

static void malformed_decisions_are_refused(void **)
{
    static const char *const words[][2] = {
        { "", "s_new" },           { "s_old", "" },          { "a b", "s_new" },
        { "s_old", ":/data" },     { "s_old", "s_db:data" }, { "s_old", "db:/data" },
        { "s_old", "s_db:a b:/" }, { "s_old", "s_db:" },     { "t_data", "s_new" },
    };
    SW_CLEANUP(claims_decision_fini) struct claims_decision d = { .stack = "s" };
    struct sw_err err;

    apply(with("s_db", "s_old"));
    apply(with("t_db", "t_data"));
    d.view = m.view;
    d.all = claims_now(m.view, "s", m.now_ns);
    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++)
        if (claims_pass(&d, words[i][0], words[i][1], &err) == 0)
            fail_msg("accepted: %s %s", words[i][0], words[i][1]);
    assert_int_equal(claims_release(&d, "s_typo", &err), SW_E_NOT_FOUND);
    assert_int_equal(claims_release(&d, "s_web:s_old", &err), SW_E_NOT_FOUND);
    assert_int_equal(claims_release(&d, "s_db:", &err), SW_E_INVALID);
    assert_int_equal(d.all->n_aliases, 0);
}

static void folder_of_another_stack_is_refused_unless_shared(void **)
{
    uint64_t db = apply(with("live_db", "/srv/db"));

    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA, .unchanged = true });
    assert_string_equal(request(with("test_db", "/srv/db")), "");
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    assert_string_equal(request(reading(with("test_db", "/srv/db"))), "");
    assert_string_equal(
        request(labelled(with("test_db", "/srv/db"), "swarm.mount./data", "shared")), "");
    assert_string_equal(request(with("live_dump", "/srv/db")), "");
    expect(request(with_option(
               with_option(with_option(with("test_db", "test_data"), "device", "/srv/db"), "o",
                           "bind"),
               "type", "none")),
           "belongs to stack live");
    expect(request(with("test_db", "/srv/db/")),
           "folder /srv/db/ belongs to stack live, and service test_db would write to it too\n");
    obey("To start empty");
    assert_string_equal(source_for(with("test_db", "/srv/db")), "/srv/db-test");
    assert_string_equal(request(with("test_db", "/srv/db")), "");
}

/* ---- one name is one volume ------------------------------------------------------------------ */

static void services_with_data_on_different_nodes_cannot_share_a_volume(void **state)
{
    (void)state;
    deploy(with("s_web", "a"), "");
    deploy(with("s_cron", "b"), "");
    assert_string_equal(
        deploy_both(also(with("s_web", "a"), "uploads"), also(with("s_cron", "b"), "uploads")),
        "volume b is on n1 and volume a on n0, but their tasks must run on one node because they "
        "share volume uploads\n"
        "  To continue with the data, run: swarm volume move n1/b n0\n"
        "  To start empty, and keep that data unused on n1, run: swarm volume use --empty n0/b\n"
        "  If no task writes to uploads, mount it read-only.\n");
    assert_string_equal(deploy_both(reading(also(with("s_web", "a"), "conf")),
                                    reading(also(with("s_cron", "b"), "conf"))),
                        "");
    expect(request(reading(also(with("s_dump", "a"), "b"))), "swarm volume move n1/b n0");
    assert_string_equal(request(also(with("s_web", "a"), "uploads")), "");
    /* The new constraint moves the volume. */
    assert_string_equal(deploy_both(also(with("s_web", "a"), "uploads"),
                                    on_n0(also(with("s_cron", "b"), "uploads"))),
                        "");
}

static void folder_connects_services_only_once_it_is_written(void **state)
{
    uint64_t web = deploy(also(with("s_web", "/srv/files"), "a"), "");

    (void)state;
    deploy(with("s_cron", "b"), "");
    assert_string_equal(request(also(with("s_cron", "b"), "/srv/files")), "");
    report_mount(web, "/srv/files", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    expect(request(also(with("s_cron", "b"), "/srv/files")), "swarm volume move n1/b n0");
}

static void replicas_with_data_on_different_nodes_cannot_share_a_volume(void **state)
{
    (void)state;
    deploy(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), "");
    expect(request(also(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), "dumps")),
           "swarm volume move n1/db-2 n0");
    assert_string_equal(
        request(spread(also(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), "dumps"))), "");
}

static void constraints_must_allow_a_node_for_a_volume_but_not_for_a_folder(void **state)
{
    Swarm__V1__Service *later = with("s_b", "data");

    (void)state;
    expect(deploy_both(on_n0(with("s_a", "data")), on_n2(with("s_b", "data"))),
           "services s_a, s_b must run on one node because of volume data, but no node meets");
    assert_string_equal(deploy_both(on_n0(with("s_a", "/srv")), on_n2(with("s_b", "/srv"))), "");
    build_constraint(later, "node.labels.later==1");
    assert_string_equal(deploy_both(on_n0(with("s_a", "data")), later), "");
    deploy(with("s_a", "data"), "");
    expect(request(on_n2(with("s_b", "data"))),
           "volume data is on n0, which the constraints of service s_b exclude\n"
           "  To continue with the data, run: swarm volume move n0/data n2\n");
}

static Swarm__V1__Service *requiring(Swarm__V1__Service *s, const char *constraint)
{
    build_constraint(s, constraint);
    return s;
}

static void label_node(uint64_t node, const char *key)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeSpec *spec = txn_edit_node(x, view_node(m.view, node))->spec;
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&label->key, key);
    pb_set_string(&label->value, "1");
    if (spec->annotations == NULL)
        spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_add(&spec->annotations->n_labels, &spec->annotations->labels, label);
    model_commit(&m, x);
}

static void disjoint_constraints_are_answered_with_a_label_a_copy_and_a_new_volume(void **state)
{
    (void)state;
    label_node(n[1], "db");
    label_node(n[2], "web");
    deploy(requiring(with("s_a", "data"), "node.labels.db==1"), "");
    assert_string_equal(
        request(requiring(with("s_b", "data"), "node.labels.web == 1")),
        "services s_b, s_a must run on one node because of volume data, but no "
        "node meets all their constraints\n"
        "  To share the data, remove the constraint \"node.labels.web == 1\" of service s_b. If n1 "
        "suits them all, you can "
        "instead run: swarm node update --label-add web=1 n1\n"
        "  To continue with a copy of the data, change the volume's name to data-2 "
        "for service s_b, and run: "
        "swarm volume export n1/data | swarm volume import n2/data-2\n"
        "  To start empty, change the volume's name to data-2 for service s_b, and "
        "run: swarm volume create data-2\n");
    import(n[0], "data-2");
    deploy(requiring(with("t_db", "other"), "node.labels.web!=1"), "");
    expect(request(requiring(with("s_b", "data"), "node.labels.web==1")),
           "of service s_b\n  To continue with a copy of the data, change the volume's name "
           "to data-3 ");
}

static void
new_folder_of_services_that_constraints_keep_apart_is_accepted_in_any_order(void **state)
{
    (void)state;
    assert_string_equal(
        refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE },
                 (Swarm__V1__Service *[]){ with("s_any", "/srv"), on_n0(with("s_a", "/srv")),
                                           on_n2(with("s_b", "/srv")) },
                 3),
        "");
    deploy(with("s_web", "a"), "");
    deploy(with("s_cron", "b"), "");
    expect(deploy_both(also(with("s_web", "a"), "/srv"), also(with("s_cron", "b"), "/srv")),
           "swarm volume move n1/b n0");
}

/* Each has a folder and a volume of its own, and all replicas share another volume. */
static void largest_stack_is_examined_within_seconds(void **state)
{
    enum { SERVICES = 1000 };
    static Swarm__V1__Service *services[SERVICES];
    static Swarm__V1__ServiceSpec *specs[SERVICES];
    static struct sw_strs out[SERVICES];
    clock_t start;

    (void)state;
    for (int i = 0; i < SERVICES; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("s_%d", i);
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/srv/%d", i);

        services[i] = replicas(mounting(also(with(name, path), "{{.Service.Name}}"), "common"), 8);
        specs[i] = services[i]->spec;
    }
    start = clock();
    data_refuse(&(struct data_deploy){ m.view, specs, SERVICES, .scope = DATA_DEPLOY_WHOLE }, out);
    assert_true(clock() - start < 5 * CLOCKS_PER_SEC);
    for (int i = 0; i < SERVICES; i++) {
        assert_int_equal(out[i].n, 0);
        pb_free(services[i]);
    }
}

static void stack_can_change_the_constraints_of_its_services_one_at_a_time(void **state)
{
    (void)state;
    deploy(on_n0(with("s_a", "data")), "");
    deploy(on_n0(with("s_b", "data")), "");
    assert_string_equal(request(on_n2(with("s_a", "data"))), "");
    expect(ask_about(on_n2(with("s_a", "data")), ""), "stays until the volume has been moved");
    assert_string_equal(deploy_both(on_n2(with("s_a", "data")), on_n2(with("s_b", "data"))), "");
    expect(deploy_both(on_n2(with("s_a", "data")), on_n0(with("s_b", "data"))), "no node meets");
    expect(request(on_n2(with("s_c", "data"))), "no node meets");
}

static void services_with_separate_copies_keep_deploying(void **state)
{
    (void)state;
    deploy(spread(on_n0(with("s_a", "data"))), "");
    assert_true(runs(deploy(spread(on_n2(with("s_b", "data"))), "")));
    assert_string_equal(deploy_both(on_n0(with("s_a", "data")), on_n2(with("s_b", "data"))), "");
    assert_string_equal(request(replicas(on_n2(with("s_b", "data")), 2)), "");
}

static void service_that_cannot_be_placed_remains_editable(void **state)
{
    (void)state;
    deploy(with("s_web", "a"), "");
    deploy(with("s_cron", "b"), "");
    deploy(also(with("s_both", "a"), "b"), "");
    assert_string_equal(request(replicas(also(with("s_both", "a"), "b"), 2)), "");
}

static void replicas_that_are_kept_together_are_named_once(void **state)
{
    (void)state;
    deploy(with("s_web", "data"), "");
    expect(ask_about(replicas(with("s_web", "data"), 2), ""),
           "the replicas of service s_web run on one node, because they can write to volume data");
    expect(ask_about(replicas(with("s_api", "/srv"), 2), ""), "=shared if it is network storage");
    assert_string_equal(ask_about(replicas(reading(with("s_web", "data")), 2), ""), "");
    assert_string_equal(ask_about(replicas(spread(with("s_web", "data")), 2), ""), "");
    assert_string_equal(ask_about(replicas(on_n0(with("s_web", "data")), 2), ""), "");
    assert_string_equal(ask_about(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), ""), "");
    deploy(replicas(with("s_two", "two"), 2), "");
    assert_string_equal(ask_about(replicas(with("s_two", "two"), 3), ""), "");
}

static Swarm__V1__Service *replicating(Swarm__V1__Service *s)
{
    last_mount(s)->replicated = true;
    return with_option(s, "size", "64M");
}

static void constraints_of_a_service_outside_the_file_can_be_removed_by_a_command(void **state)
{
    (void)state;
    deploy(on_n0(with("s_a", "data")), "");
    expect(request(on_n2(with("t_b", "data"))),
           "you can instead run: swarm service update --detach --constraint-rm "
           "'node.hostname==n0' s_a && swarm volume move n0/data n2\n");
    expect(request(on_n2(with("s_b", "data"))),
           "remove the constraint \"node.hostname==n2\" of service s_b\n");
}

static void replicated_volume_needs_a_common_node_and_network_storage_does_not(void **state)
{
    struct txn *x;

    (void)state;
    expect(
        deploy_both(on_n0(replicating(with("s_a", "db"))), on_n2(replicating(with("s_b", "db")))),
        "and run: swarm volume create --driver replicated --opt size=64M db-2\n");
    assert_string_equal(
        deploy_both(on_n0(replicating(with("s_a", "db"))), replicating(with("s_b", "db"))), "");
    (void)model_create(&m, VIEW_SERVICE, replicas(on_n0(replicating(with("s_a", "db"))), 0));
    expect(request(on_n2(replicating(with("s_b", "db")))), "name to db-2 for service s_b,");
    report(n[0], "nas", NULL);
    describe(x = model_begin(&m), n[0])->volumes[0]->mounted = true;
    model_commit(&m, x);
    assert_string_equal(deploy_both(on_n0(with("s_a", "nas")), on_n2(with("s_b", "nas"))), "");
}

static void volume_with_options_of_another_stack_needs_another_device(void **state)
{
    (void)state;
    deploy(declaring(with_option(with("live_db", "nas"), "device", ":/a")), "");
    expect(
        request(declaring(with_option(with("test_db", "nas"), "device", ":/a"))),
        " live_db\n  To start empty, change the volume's name to test_nas in stack test, and its "
        "option \"device\" to an empty directory\n");
    deploy(
        declaring(with_option(with_option(with("live_web", "www"), "device", "/a"), "o", "bind")),
        "");
    expect(request(declaring(
               with_option(with_option(with("test_web", "www"), "device", "/a"), "o", "bind"))),
           "in this one\n");
}

static void volume_of_another_stack_must_be_external_or_shared(void **state)
{
    (void)state;
    deploy(declaring(with("live_db", "db")), "");
    assert_string_equal(
        request(declaring(with("test_db", "db"))),
        "volume db belongs to stack live, and service test_db would open it too\n"
        "  To use the same data in both stacks, if their programs expect that, "
        "declare the volume with "
        "\"external: true\" in this one. You can instead declare it shared in the other services, "
        "which restarts one with a single replica as an exclusive task; run: swarm service update "
        "--detach --label-add swarm.mount./data=shared live_db\n"
        "  To continue with a copy of the data, change the volume's name to "
        "test_db in stack test, and run: "
        "swarm volume export n0/db | swarm volume import n0/test_db\n"
        "  To start empty, change the volume's name to test_db in stack test, and "
        "run: swarm volume create test_db\n");
    expect(request(reading(declaring(with("test_db", "db")))), "belongs to stack live");
    assert_string_equal(request(with("test_db", "db")), "");
    assert_string_equal(
        request(labelled(declaring(with("test_db", "db")), "swarm.mount./data", "shared")), "");
    deploy(declaring(with("old_db", "db")), "");
    assert_string_equal(request(declaring(with("old_db", "db"))), "");
    assert_string_equal(request(declaring(with("old_dump", "db"))), "");
    deploy(with("guest_db", "own"), "");
    assert_string_equal(request(declaring(with("owner_db", "own"))), "");
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static const char *ask_about_node(Swarm__V1__NodeAvailability availability,
                                  Swarm__V1__NodeRole role)
{
    const struct view_node *node = view_node(m.view, n[0]);
    Swarm__V1__NodeSpec next = *node->n->spec;

    next.availability = availability;
    next.desired_role = role;
    return ask((struct data_change){ .node = node, .next_node = &next });
}

static void change_of_a_node_names_the_volumes_of_the_tasks_that_must_leave(void **state)
{
    const Swarm__V1__NodeAvailability active = SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE;
    const Swarm__V1__NodeRole worker = SWARM__V1__NODE_ROLE__WORKER;
    Swarm__V1__Service *s = with("s_db", "data");

    (void)state;
    allow_leaving_data(&m);
    build_constraint(s, "node.role==worker");
    deploy(s, "");
    assert_string_equal(ask_about_node(active, worker), "");
    expect(ask_about_node(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN, worker),
           "volume data of service s_db is on n0: it stays there, and its tasks start elsewhere");
    expect(ask_about_node(active, SWARM__V1__NODE_ROLE__MANAGER), "volume data of service s_db");
    expect(ask((struct data_change){ .node = view_node(m.view, n[0]) }),
           "the only copy of volume data: service s_db continues without that data when");
}

static void node_with_an_incomplete_list_may_have_more_copies(void **state)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, n[0]);

    (void)state;
    pb_add(&d->n_problems, &d->problems, pb_new(&swarm__v1__node_problem__descriptor));
    pb_set_string(&d->problems[0]->kind, "volume-list");
    model_commit(&m, x);
    expect(ask((struct data_change){ .node = view_node(m.view, n[0]) }), "has not listed all");
}

/* ---- data that is shared --------------------------------------------------------------------- */

static void second_writer_is_warned_of_once(void **state)
{
    Swarm__V1__Service *s = with("t_reader", "data");

    (void)state;
    deploy(with("s_db", "data"), "");
    assert_string_equal(ask_about(with("t_db", "data"), ""),
                        "services t_db and s_db can both write to volume data, which is safe only "
                        "if their programs expect that. Otherwise mount it read-only in t_db, or "
                        "give that service a new, empty one\n");
    last_mount(s)->read_only = true;
    assert_string_equal(ask_about(s, ""), "");
    assert_string_equal(
        ask_about(labelled(with("t_db", "data"), "swarm.mount./data", "shared"), ""), "");
    assert_true(runs(deploy(with("t_db", "data"), "")));
    assert_string_equal(ask_about(imaged(with("t_db", "data"), "postgres:17"), ""), "");
}

static void services_of_one_stack_share_a_volume_unless_one_is_dropped(void **state)
{
    (void)state;
    deploy(with("s_app", "data"), "");
    assert_string_equal(ask_about(with("s_cron", "data"), ""), "");
    expect(ask_about(imaged(with("s_new", "data"), "other"), "s_app"),
           "is waiting until service s_app");
}

static void file_that_the_other_stack_only_reads_is_not_shared(void **state)
{
    uint64_t db = deploy(with("s_db", "/srv/init.sql"), "");

    (void)state;
    report_mount(db, "/srv/init.sql", (Swarm__V1__NodeMount){ .content = DATA, .unchanged = true });
    assert_string_equal(ask_about(with("t_db", "/srv/init.sql"), ""), "");
    report_mount(db, "/srv/init.sql", (Swarm__V1__NodeMount){ .content = MOUNT_CONTENT(EMPTY) });
    expect(ask_about(with("t_db", "/srv/init.sql"), ""), "can both write");
}

static void system_paths_and_separate_nodes_are_not_shared(void **state)
{
    Swarm__V1__Service *s = with("t_db", "/srv/db/");

    (void)state;
    deploy(with("s_agent", "/var/run/docker.sock"), "");
    assert_string_equal(ask_about(with("s_other", "/var/run/docker.sock"), "s_agent"), "");
    deploy(on_n2(with("s_db", "/srv/db")), "");
    expect(ask_about(with("t_db", "/srv/db/"), ""), "both write to /srv/db/");
    build_constraint(s, "node.hostname!=n2");
    assert_string_equal(ask_about(s, ""), "");
    deploy(with("s_own", "{{.Service.Name}}"), "");
    assert_string_equal(ask_about(with("t_own", "{{.Service.Name}}"), ""), "");
}

static void renamed_service_waits_until_the_old_one_is_gone(void **state)
{
    uint64_t db = deploy(with("s_db", "data"), "");
    uint64_t node = task(db, 1)->node;
    uint64_t pg;

    (void)state;
    assert_string_equal(
        ask_about(imaged(with("s_pg", "data"), "docker.io/library/postgres:17@sha256:0"), "x,s_db"),
        "service s_pg is waiting until service s_db is removed, which is no longer in the stack "
        "file or its active profiles and writes to volume data: deploy with "
        "--prune. To let both write there, put it back into the file or select its profile, and "
        "run \"swarm stack deploy\"\n");
    pg = deploy(imaged(with("s_pg", "data"), "postgres:17"), "s_db");
    pass(3600);
    model_new_leader(&m);
    run();
    assert_int_equal(task(pg, 1)->node, 0);
    expect(task(pg, 1)->status->err, "deploy with --prune");
    model_delete(&m, db);
    run();
    assert_true(runs(pg));
    assert_int_equal(task(pg, 1)->node, node);
}

static void writer_waits_for_any_service_that_has_left_the_file(void **state)
{
    Swarm__V1__Service *s = with("s_dump", "data");
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    (void)state;
    deploy(with("s_db", "data"), "");
    pass(3600);
    pb_add(&c->n_args, &c->args, sw_strdup("pg_dump"));
    assert_false(runs(deploy(s, "s_db")));
    assert_false(runs(deploy(imaged(with("s_a", "data"), "s_a:latest"), "s_db")));
    assert_true(runs(deploy(reading(with("s_reader", "data")), "s_db")));
    assert_true(runs(deploy(imaged(with("s_b", "data"), "host:5000/postgres"), NULL)));
    assert_true(runs(deploy(with("s_twin", "data"), "")));
}

static void file_that_has_both_services_again_ends_the_wait(void **state)
{
    uint64_t pg;
    Swarm__V1__Service *s;

    (void)state;
    deploy(with("s_db", "data"), "");
    pg = deploy(with("s_pg", "data"), "s_db");
    expect(ask_about(with("s_pg", "data"), NULL), "is waiting until service s_db is removed");
    assert_string_equal(ask_about(with("s_pg", "data"), ""), "");
    s = model_edit(&m, pg);
    rename_continue(m.view, s, view_service(m.view, pg)->s, (struct rename_file){ .dropped = "" });
    model_update(&m, s);
    run();
    assert_true(runs(pg));
}

/* A service of the file in the "docker stack deploy" with that @number. */
static uint64_t docker_creates(Swarm__V1__Service *s, uint64_t number)
{
    Swarm__V1__Annotations *a = s->spec->annotations;
    uint64_t key;

    label_list_add(&a->n_labels, &a->labels, SW_LABEL_STACK_IMAGE, s->spec->task->container->image);
    rename_begin(m.view, s, (struct rename_file){ .deploy = number });
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

static void docker_updates(uint64_t service, uint64_t number)
{
    const struct rename_file file = { .deploy = number };
    const struct view_service *s = view_service(m.view, service);
    struct txn *x = model_begin(&m);

    rename_continue(m.view, txn_edit_service(x, s), s->s, file);
    rename_end_waits_for(m.view, s, file, x);
    model_commit(&m, x);
    run();
}

static void service_of_dockers_client_waits_until_one_deploy_has_both(void **)
{
    const uint64_t db = docker_creates(with("s_db", "data"), 1);
    uint64_t other, pg;

    assert_true(runs(other = docker_creates(with("s_twin", "data"), 1)));
    model_delete(&m, other);
    assert_true(runs(docker_creates(with("t_db", "data"), 2)));
    docker_updates(db, 3);
    assert_true(runs(other = docker_creates(with("s_after", "data"), 3)));
    model_delete(&m, other);
    assert_false(runs(other = docker_creates(with("s_before", "data"), 4)));
    docker_updates(db, 4);
    assert_true(runs(other));
    model_delete(&m, other);

    /* At once, and with another image. Neither "service update" nor a deploy of the former file ends the wait. */
    assert_false(runs(pg = docker_creates(imaged(with("s_pg", "data"), "s_pg:latest"), 5)));
    docker_updates(db, 0);
    docker_updates(pg, 0);
    docker_updates(db, 6);
    assert_false(runs(pg));
    docker_updates(pg, 6);
    assert_true(runs(pg));
}

static Swarm__V1__Service *as_job(Swarm__V1__Service *s)
{
    pb_free(s->spec->replicated);
    s->spec->mode_case = SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB;
    s->spec->replicated_job = pb_new(&swarm__v1__replicated_job_mode__descriptor);
    s->spec->replicated_job->max_concurrent = s->spec->replicated_job->total_completions = 1;
    s->job_status = pb_new(&swarm__v1__job_status__descriptor);
    return s;
}

static void job_that_has_left_the_file_holds_only_a_job(void **)
{
    const uint64_t seed = deploy(as_job(with("s_seed", "data")), "");
    const uint64_t fill = deploy(as_job(with("s_fill", "data")), "s_seed");

    assert_true(rename_waits_for(view_service(m.view, fill)->s, seed));
    assert_true(runs(deploy(with("s_db", "data"), "s_seed")));
}

static void update_of_the_old_service_does_not_end_a_known_rename(void **state)
{
    uint64_t db = deploy(with("s_db", "data"), "");
    uint64_t pg = deploy(with("s_pg", "data"), "s_db");

    (void)state;
    docker_updates(db, 1);
    assert_false(runs(pg));
}

static void renamed_service_waits_for_the_stopping_task_in_its_folder(void **state)
{
    uint64_t db = deploy(with("s_db", "/srv/db"), "");
    uint64_t pg;

    (void)state;
    model_delete(&m, db);
    pg = model_create(&m, VIEW_SERVICE, with("s_pg", "/srv/db"));
    model_settle(&m);
    expect(task(pg, 1)->status->err, "is still stopping");
    run();
    assert_true(runs(pg));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(renamed_volume_is_refused_until_its_claim_is_passed_on),
        T(volume_that_a_user_has_created_ends_the_refusal),
        T(renamed_service_does_not_return_to_data_that_it_has_left),
        T(return_to_data_that_was_left_is_refused),
        T(rollback_to_data_with_an_alias_can_continue_with_the_newer_data),
        T(mount_that_moves_onto_the_data_below_it_is_no_switch),
        T(printed_release_undoes_the_printed_claim),
        T(claim_for_misspelled_data_is_refused),
        T(release_counts_once_and_only_for_its_service),
        T(data_at_two_paths_is_released_at_one),
        T(return_to_older_data_is_refused_while_it_is_mounted_elsewhere),
        T(rollback_continues_with_the_data_after_an_earlier_claim),
        T(new_place_inside_written_data_is_refused),
        T(renamed_stack_is_asked_about_a_mount_that_only_an_alias_gave),
        T(renamed_stack_does_not_return_to_data_that_it_has_left),
        T(declined_data_counts_as_left),
        T(advice_to_move_names_a_copy_that_is_in_the_way),
        T(empty_volume_of_another_service_is_an_empty_place_for_a_new_one),
        T(unwritten_volume_of_an_earlier_image_hides_data_too),
        T(former_name_does_not_bring_back_its_slot_volume_unasked),
        T(move_is_not_advised_while_the_service_has_a_written_folder),
        T(staging_does_not_get_what_production_has_left),
        T(continuing_leaves_older_data_to_the_service_that_returns_to_it),
        T(rename_together_with_a_return_is_refused),
        T(rename_together_with_a_moved_mount_is_refused),
        T(new_service_may_mount_shared_data_at_another_path),
        T(first_deploy_of_a_renamed_stack_does_not_return_either),
        T(declined_data_is_not_offered_at_the_next_rename),
        T(new_volume_above_other_existing_data_offers_no_claim),
        T(unused_release_ends_with_the_next_deploy_that_works),
        T(switch_to_other_data_and_removal_with_the_data_are_accepted),
        T(lost_or_moved_mount_is_refused_and_can_be_kept),
        T(data_that_is_unwritten_or_disposable_refuses_nothing),
        T(volume_that_another_service_mounts_is_not_called_unused),
        T(services_with_one_renamed_volume_get_one_refusal),
        T(claim_stands_for_all_slots),
        T(mount_over_a_written_slot_volume_is_refused),
        T(new_volume_of_the_image_above_written_data_is_refused),
        T(renamed_service_is_refused_whatever_its_image_is_called),
        T(service_that_names_the_slot_volumes_of_another_shares_them),
        T(name_whose_data_was_passed_on_is_not_shared_by_chance),
        T(service_that_is_replaced_while_another_gets_an_empty_volume_is_refused),
        T(service_that_dockers_client_has_pruned_counts_at_the_same_path),
        T(folder_is_passed_on_and_not_replaced_by_a_created_one),
        T(relative_mount_passes_its_files_on_but_needs_a_copy_of_a_plain_volume),
        T(other_path_of_a_written_project_volume_is_refused_unless_its_node_finds_it_unwritten),
        T(words_that_a_shell_would_interpret_are_quoted),
        T(service_outside_a_stack_continues_with_a_copy),
        T(renamed_stack_is_refused_also_beside_staging),
        T(removed_stack_concerns_only_new_stacks_of_its_project),
        T(stack_that_is_deployed_again_is_not_new),
        T(stack_that_was_a_copy_causes_no_refusal),
        T(deletion_of_a_volume_concerns_only_the_records_that_name_it),
        T(claims_end_with_the_data_of_a_removed_stack),
        T(stack_that_was_removed_without_claims_is_known_by_its_names),
        T(stack_that_was_removed_without_claims_passes_on_replicated_volumes_and_secrets),
        T(renamed_stack_is_refused_for_its_replicated_volume),
        T(stack_does_not_start_empty_beside_an_import_with_another_prefix),
        T(import_that_no_task_has_used_is_not_renamed_away),
        T(service_whose_constraints_exclude_its_import_does_not_start_empty),
        T(label_that_changes_the_name_of_a_volume_is_a_rename),
        T(invalid_name_is_left_to_the_validation),
        T(malformed_decisions_are_refused),
        T(folder_of_another_stack_is_refused_unless_shared),
        T(services_with_data_on_different_nodes_cannot_share_a_volume),
        T(folder_connects_services_only_once_it_is_written),
        T(replicas_with_data_on_different_nodes_cannot_share_a_volume),
        T(constraints_must_allow_a_node_for_a_volume_but_not_for_a_folder),
        T(disjoint_constraints_are_answered_with_a_label_a_copy_and_a_new_volume),
        T(new_folder_of_services_that_constraints_keep_apart_is_accepted_in_any_order),
        T(largest_stack_is_examined_within_seconds),
        T(stack_can_change_the_constraints_of_its_services_one_at_a_time),
        T(services_with_separate_copies_keep_deploying),
        T(service_that_cannot_be_placed_remains_editable),
        T(replicas_that_are_kept_together_are_named_once),
        T(constraints_of_a_service_outside_the_file_can_be_removed_by_a_command),
        T(replicated_volume_needs_a_common_node_and_network_storage_does_not),
        T(volume_with_options_of_another_stack_needs_another_device),
        T(volume_of_another_stack_must_be_external_or_shared),
        T(change_of_a_node_names_the_volumes_of_the_tasks_that_must_leave),
        T(node_with_an_incomplete_list_may_have_more_copies),
        T(second_writer_is_warned_of_once),
        T(services_of_one_stack_share_a_volume_unless_one_is_dropped),
        T(file_that_the_other_stack_only_reads_is_not_shared),
        T(system_paths_and_separate_nodes_are_not_shared),
        T(renamed_service_waits_until_the_old_one_is_gone),
        T(writer_waits_for_any_service_that_has_left_the_file),
        T(file_that_has_both_services_again_ends_the_wait),
        T(service_of_dockers_client_waits_until_one_deploy_has_both),
        T(job_that_has_left_the_file_holds_only_a_job),
        T(update_of_the_old_service_does_not_end_a_known_rename),
        T(renamed_service_waits_for_the_stopping_task_in_its_folder),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
