/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/check/deploys.h"

char answered[16384];

const char *ask(struct data_change c)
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

const char *ask_about(Swarm__V1__Service *s, const char *dropped)
{
    const struct view_object *o = view_by_name(m.view, VIEW_SERVICE, s->spec->annotations->name);

    ask((struct data_change){ .service = view_as_service(o), .next = s->spec, .dropped = dropped });
    pb_free(s);
    return answered;
}

const char *refusals(struct data_deploy d, Swarm__V1__Service **services, size_t count)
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

const char *request(Swarm__V1__Service *s)
{
    return refusals((struct data_deploy){ 0 }, &s, 1);
}

const char *deploy_both(Swarm__V1__Service *a, Swarm__V1__Service *b)
{
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE },
                    (Swarm__V1__Service *[]){ a, b }, 2);
}

void expect(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", part, text);
}

Swarm__V1__Mount *last_mount(Swarm__V1__Service *s)
{
    return s->spec->task->container->mounts[s->spec->task->container->n_mounts - 1];
}

Swarm__V1__Service *with(const char *name, const char *source)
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

Swarm__V1__Service *labelled(Swarm__V1__Service *s, const char *key, const char *value)
{
    build_label(s, key, value);
    return s;
}

Swarm__V1__Service *imaged(Swarm__V1__Service *s, const char *image)
{
    build_image(s, image);
    return s;
}

Swarm__V1__Service *volume_labelled(Swarm__V1__Service *s, const char *key, const char *value)
{
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&label->key, key);
    pb_set_string(&label->value, value);
    pb_add(&last_mount(s)->n_volume_labels, &last_mount(s)->volume_labels, label);
    return s;
}

Swarm__V1__Service *declaring(Swarm__V1__Service *s)
{
    return volume_labelled(s, SW_LABEL_STACK, view_label(s->spec->annotations, SW_LABEL_STACK));
}

Swarm__V1__Service *also(Swarm__V1__Service *s, const char *source)
{
    pb_set_string(&last_mount(mounting(s, source))->target, "/also");
    if (source[0] == '/')
        last_mount(s)->type = SWARM__V1__MOUNT__TYPE__BIND;
    return s;
}

Swarm__V1__Service *reading(Swarm__V1__Service *s)
{
    last_mount(s)->read_only = true;
    return s;
}

Swarm__V1__Service *on_n0(Swarm__V1__Service *s)
{
    build_constraint(s, "node.hostname==n0");
    return s;
}

Swarm__V1__Service *replicas(Swarm__V1__Service *s, uint64_t count)
{
    s->spec->replicated->replicas = count;
    return s;
}

void set_content(uint64_t node, const char *name, Swarm__V1__MountContent content)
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

uint64_t deploy(Swarm__V1__Service *s, const char *dropped)
{
    uint64_t key;

    rename_begin(m.view, s, (struct rename_file){ .dropped = dropped });
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

bool runs(uint64_t service)
{
    return status_state(task(service, 1)) == TASK_STATE(RUNNING);
}

void report_mount(uint64_t service, const char *host_path, Swarm__V1__NodeMount found)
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

void import(uint64_t node, const char *name)
{
    report(node, name, IDENTITY(.id = 7, .imported_ns = 1, .token = 9));
    set_content(node, name, DATA);
}

Swarm__V1__Service *with_option(Swarm__V1__Service *s, const char *key, const char *value)
{
    Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&option->key, key);
    pb_set_string(&option->value, value);
    pb_add(&last_mount(s)->n_volume_driver_opts, &last_mount(s)->volume_driver_opts, option);
    return s;
}

void update_claims(const char *stack)
{
    struct txn *x = model_begin(&m);

    claims_update(m.view, stack, m.now_ns, x);
    if (txn_len(x) > 0)
        model_commit(&m, x);
    else
        txn_free(x);
}

uint64_t apply(Swarm__V1__Service *s)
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

void remove_service(const char *stack, const char *name)
{
    model_delete(&m, view_service_by_name(m.view, name)->o->key);
    run();
    update_claims(stack);
}

void decide(const char *line)
{
    SW_CLEANUP(sw_free_ptr) char *command = nullptr;
    SW_CLEANUP(sw_strs_fini) struct sw_strs words = {};
    SW_CLEANUP(claims_decision_fini) struct claims_decision d = { .view = m.view };
    struct sw_err err;
    struct txn *x;

    assert_non_null(line);
    line = strstr(line, "swarm stack ") + strlen("swarm stack ");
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

void obey(const char *remedy)
{
    decide(strstr(answered, remedy));
}

const char *source_for(Swarm__V1__Service *s)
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

Swarm__V1__Service *without_mount(const char *name)
{
    Swarm__V1__Service *s = with(name, "");

    pb_free(last_mount(s));
    s->spec->task->container->n_mounts = 0;
    return s;
}

Swarm__V1__Service *at(Swarm__V1__Service *s, const char *target)
{
    pb_set_string(&last_mount(s)->target, target);
    return s;
}
