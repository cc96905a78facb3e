/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/templates.h"

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/rules/limit.h"
#include "common/template/service.h"
#include "manager/api/control/put.h"
#include "manager/view/revision.h"

#define INVALID "rpc error: code = InvalidArgument desc = "

#define TAG_MEMORY_MAX       ((size_t)2 << 20) /* bytes */
#define SECRET_VARIABLES_MAX 256               /* each takes a page of locked memory on the node */

static struct sw_template values_of(const Swarm__V1__ServiceSpec *spec)
{
    return (struct sw_template){ .service_name = spec->annotations->name,
                                 .labels = spec->annotations->labels,
                                 .n_labels = spec->annotations->n_labels };
}

static bool is_named(struct sw_tmpl_value wanted, const char *name,
                     const Swarm__V1__FileTarget *file)
{
    return sw_tmpl_equals(wanted, name) || (file != NULL && sw_tmpl_equals(wanted, file->name));
}

/* ---- secrets in variables -------------------------------------------------------------------- */

struct secret_search {
    const Swarm__V1__ContainerSpec *container;
    bool *used;             /* for each of its secrets, and then of its configs; may be NULL */
    struct sw_err *missing; /* set for a name that is none of them */
};

static bool note_secret(const void *arg, const char *function, struct sw_tmpl_value name,
                        struct sw_tmpl_value *out)
{
    const struct secret_search *s = arg;
    bool found = false;

    *out = sw_tmpl_string(NULL);
    if (strcmp(function, "config") == 0 && s->used != NULL) {
        for (size_t i = 0; i < s->container->n_configs; i++)
            s->used[s->container->n_secrets + i] |=
                is_named(name, s->container->configs[i]->name, s->container->configs[i]->file);
    }
    if (strcmp(function, "secret") != 0)
        return true;
    for (size_t i = 0; i < s->container->n_secrets; i++) {
        if (!is_named(name, s->container->secrets[i]->name, s->container->secrets[i]->file))
            continue;
        found = true;
        if (s->used != NULL)
            s->used[i] = true;
    }
    if (!found)
        (void)sw_err_set(s->missing, SW_E_INVALID,
                         "the service has no secret with the target or name \"%.*s\"",
                         (int)name.len, name.bytes);
    return true;
}

static int add_advice(struct sw_err *err)
{
    const struct sw_err cause = *err;

    return sw_err_set(
        err, cause.code,
        "%.400s. Write {{secret \"NAME\"}} for a secret, or {{\"{{\"}} for two braces", cause.msg);
}

static int check_secret_variable(const Swarm__V1__ServiceSpec *spec, const char *variable,
                                 bool *used, struct sw_err *err)
{
    SW_CLEANUP(sw_template_result_fini) struct sw_template_result result = { 0 };
    struct sw_err missing = { 0 };
    const struct secret_search search = { spec->task->container, used, &missing };
    struct sw_template t = values_of(spec);

    if (search.container->n_secrets == 0) /* also if the name is computed */
        (void)sw_err_set(&missing, SW_E_INVALID, "the service has no secrets");
    t.call = note_secret;
    t.call_arg = &search;
    if (sw_template_fill_variable(variable, &t, &result, err) < 0) {
        (void)sw_err_wrap(err, INVALID "expanding env failed");
        return add_advice(err);
    }
    if (missing.code == 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      INVALID
                      "variable %.*s: %s; add it to the service's \"secrets\", or use --secret",
                      (int)strcspn(variable, "="), variable, missing.msg);
}

static size_t count_secret_variables(const Swarm__V1__ServiceSpec *spec)
{
    size_t n = 0;

    for (size_t i = 0; i < spec->task->container->n_env; i++)
        n += sw_template_has_secret(spec->task->container->env[i]);
    return n;
}

/* ---- hostname, environment and mounts -------------------------------------------------------- */

static int check_field(const struct sw_template *t, const char *text, const char *what,
                       struct sw_err *err)
{
    return sw_template_check(text, t, err) < 0
               ? sw_err_wrap(err, INVALID "expanding %s failed", what)
               : 0;
}

static int check_fields(const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const struct sw_template t = values_of(spec);
    int r = check_field(&t, c->hostname, "hostname", err);

    for (size_t i = 0; r == 0 && i < c->n_env; i++) {
        if (sw_template_has_secret(c->env[i]))
            r = check_secret_variable(spec, c->env[i], NULL, err);
        else if (check_field(&t, c->env[i], "env", err) < 0)
            r = add_advice(err);
    }
    for (size_t i = 0; r == 0 && i < c->n_mounts; i++) {
        r = check_field(&t, c->mounts[i]->source, "mount source", err);
        if (r == 0)
            r = check_field(&t, c->mounts[i]->target, "mount target", err);
    }
    return r;
}

/* Only the node knows the fields of a tag, so this checks the syntax. */
static int check_log_tag(const char *text, struct sw_err *err)
{
    static const struct sw_tmpl_syntax syntax = { .short_errors = true };
    SW_CLEANUP(sw_tmpl_arena_fini) struct sw_tmpl_arena arena = { .max_bytes = TAG_MEMORY_MAX };
    struct sw_tmpl parsed;

    return sw_tmpl_parse(&parsed, sw_tmpl_string(text), &syntax, &arena, err) < 0
               ? sw_err_wrap(err, INVALID "log option tag \"%.200s\"", text)
               : 0;
}

int templates_check_fields(const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    const Swarm__V1__LogDriver *log = spec->task->log_driver;

    for (size_t i = 0; log != NULL && i < log->n_options; i++) {
        if (strcmp(log->options[i]->key, "tag") == 0 &&
            check_log_tag(log->options[i]->value, err) < 0)
            return err->code;
    }
    if (count_secret_variables(spec) > SECRET_VARIABLES_MAX)
        return sw_err_set(err, SW_E_INVALID, INVALID "at most %d variables can have secrets",
                          SECRET_VARIABLES_MAX);
    return check_fields(spec, err);
}

/* A command that was written as one string has been split at the spaces of the action. */
static bool any_calls_secret(char *const *words, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;

    for (size_t i = 0; i < n; i++)
        sw_buf_printf(&line, "%s ", words[i]);
    return sw_template_calls_secret(sw_tmpl_string(sw_buf_str(&line)));
}

int templates_check_commands(const Swarm__V1__ServiceSpec *spec, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    if (!any_calls_secret(c->command, c->n_command) && !any_calls_secret(c->args, c->n_args) &&
        (c->health == NULL || !any_calls_secret(c->health->test, c->health->n_test)))
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      INVALID
                      "{{secret ...}} is not expanded in a command: put it into a variable, "
                      "and read that with sh -c. " SW_TEMPLATE_OF_OTHERS);
}

/* ---- contents -------------------------------------------------------------------------------- */

static bool find_env(const Swarm__V1__ContainerSpec *c, struct sw_tmpl_value name,
                     struct sw_tmpl_value *out)
{
    for (size_t i = c->n_env; i-- > 0;) {
        const char *value = strchr(c->env[i], '=');

        if (strstr(c->env[i], "{{") != NULL && (value == NULL || strstr(c->env[i], "{{") < value))
            return true; /* the name is a template, so it may become this one */
        if (value == NULL || (size_t)(value - c->env[i]) != name.len ||
            memcmp(c->env[i], name.bytes, name.len) != 0)
            continue;
        if (strstr(value, "{{") == NULL)
            *out = sw_tmpl_string(value + 1);
        return true;
    }
    return false;
}

/* The contents of secrets and configs are unknown, so that the outcome of a request reveals nothing
 * about them. */
static bool call(const void *container, const char *function, struct sw_tmpl_value name,
                 struct sw_tmpl_value *out)
{
    const Swarm__V1__ContainerSpec *c = container;
    bool found = false;

    *out = sw_tmpl_string(NULL);
    if (strcmp(function, "env") == 0)
        return find_env(c, name, out);
    for (size_t i = 0; !found && strcmp(function, "secret") == 0 && i < c->n_secrets; i++)
        found = is_named(name, c->secrets[i]->name, c->secrets[i]->file);
    for (size_t i = 0; !found && strcmp(function, "config") == 0 && i < c->n_configs; i++)
        found = is_named(name, c->configs[i]->name, c->configs[i]->file);
    return found;
}

static int check_content(const struct sw_template *t, const char *driver, ProtobufCBinaryData data,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_template_result_fini) struct sw_template_result result = { 0 };

    if (strcmp(driver, "golang") != 0)
        return 0;
    return sw_template_fill(sw_tmpl_bytes(data.data, data.len), t, SW_CONFIG_BYTES_MAX, &result,
                            err);
}

/* Checks the secret or config @file against the service @spec. */
static int check_file(const struct stack_file *file, const Swarm__V1__ServiceSpec *spec,
                      struct sw_err *err)
{
    struct sw_template t = values_of(spec);

    t.call = call;
    t.call_arg = spec->task->container;
    return check_content(&t,
                         file->kind == VIEW_SECRET
                             ? ((const Swarm__V1__SecretSpec *)file->spec)->templating
                             : ((const Swarm__V1__ConfigSpec *)file->spec)->templating,
                         file->data, err);
}

void templates_warn(const struct view *v, const struct sw_map *pending,
                    const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    for (size_t i = 0; spec->annotations != NULL && i < revision_refs(spec->task); i++) {
        const Swarm__V1__ContainerSpec *c = spec->task->container;
        const bool is_secret = i < c->n_secrets;
        const enum view_kind kind = is_secret ? VIEW_SECRET : VIEW_CONFIG;
        const char *name = is_secret ? c->secrets[i]->name : c->configs[i - c->n_secrets]->name;
        const struct view_object *o =
            view_by_id(v, kind, is_secret ? c->secrets[i]->id : c->configs[i - c->n_secrets]->id);
        const struct stack_file *file =
            pending != NULL ? sw_strmap_get(&pending[kind], name) : NULL;
        struct stack_file stored = { .kind = kind };
        struct sw_err why;

        if (file == NULL && o != NULL) {
            stored.spec = is_secret ? &((const Swarm__V1__Secret *)o->msg)->spec->base
                                    : &((const Swarm__V1__Config *)o->msg)->spec->base;
            stored.data = *revision_fields(kind, o->msg).data;
            file = &stored;
            name = o->name;
        }
        if (file != NULL && check_file(file, spec, &why) < 0) {
            sw_strs_take(out, sw_asprintf("expanding %s %s failed: %s; tasks may fail to start",
                                          view_kind_name(kind), name, why.msg));
            return;
        }
    }
}

bool templates_variable_uses(const struct view *v, const Swarm__V1__ServiceSpec *spec, uint64_t key)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    SW_CLEANUP(sw_free_ptr) bool *used = sw_calloc(revision_refs(spec->task) + 1, sizeof(*used));
    struct sw_err ignored;
    const struct secret_search search = { c, used, &ignored };
    struct sw_template t = values_of(spec);

    t.call = note_secret;
    t.call_arg = &search;
    for (size_t i = 0; i < c->n_env; i++) {
        if (sw_template_has_secret(c->env[i]))
            (void)check_secret_variable(spec, c->env[i], used, &ignored);
    }
    for (size_t i = 0; i < c->n_secrets; i++) { /* those secrets may be templates themselves */
        const struct revision_ref ref = revision_ref_at(spec->task, i);
        const struct view_object *o = used[i] ? revision_find(v, ref.key, ref.number) : NULL;

        if (o != NULL) {
            const struct revision_fields f = revision_fields(o->kind, o->msg);

            (void)check_content(&t, *f.templating, *f.data, &ignored);
        }
    }
    for (size_t i = 0; i < revision_refs(spec->task); i++) {
        if (used[i] && revision_ref_at(spec->task, i).key == key)
            return true;
    }
    return false;
}
