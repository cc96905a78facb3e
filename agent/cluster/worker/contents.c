/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/contents.h"

#include <stdlib.h>
#include <string.h>

#include "agent/cluster/worker/locked_buf.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/parse.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "common/project/mount.h"
#include "common/rules/limit.h"
#include "proto/pb.h"

#define RETRY_MS     500
#define DEFAULT_MODE 0444 /* default file mode */

struct item {
    bool config;
    const char *name;                  /* of the secret or config; borrowed from the task */
    const Swarm__V1__FileTarget *file; /* path, owner and mode */
    uint64_t key;
    bool golang;
    struct locked_buf data; /* as received from the managers */
    struct locked_buf full; /* with templates expanded */
    char *target;
};

struct variable { /* one that has a secret */
    char *name;
    struct locked_buf value;
};

struct contents {
    struct contents_options o;
    Swarm__V1__AssignedTask *task;
    struct sw_timer next;
    struct item *items;
    struct container_file *files;
    size_t n;
    size_t at;   /* index of the item being fetched */
    char **env;  /* the task's environment with templates expanded, for {{env "NAME"}} */
    bool asking; /* a request is pending */
    bool freed;  /* contents_free() was called while a request was pending */
    struct variable *variables; /* in @files, they follow the secrets and configs */
    size_t n_variables;
};

bool contents_wanted(const Swarm__V1__AssignedTask *t)
{
    const Swarm__V1__ContainerSpec *c = t->spec != NULL ? t->spec->container : NULL;

    return c != NULL && (c->n_secrets + c->n_configs > 0 || sw_project_has_mounts(c));
}

void contents_free(struct contents *c)
{
    if (c == NULL)
        return;
    sw_timer_fini(&c->next);
    c->freed = true;
    if (c->asking)
        return; /* on_answer() frees it */
    for (size_t i = 0; c->items != NULL && i < c->n; i++) {
        locked_buf_free(&c->items[i].data);
        locked_buf_free(&c->items[i].full);
        sw_free(c->items[i].target);
    }
    for (size_t i = 0; c->env != NULL && i < c->task->spec->container->n_env; i++)
        sw_free(c->env[i]);
    for (size_t i = 0; i < c->n_variables; i++) {
        sw_free(c->variables[i].name);
        locked_buf_free(&c->variables[i].value);
    }
    sw_free(c->variables);
    sw_free(c->env);
    sw_free(c->items);
    sw_free(c->files);
    pb_free(c->task);
    sw_free(c);
}

static const char *kind(const struct item *it)
{
    return it->config ? "config" : "secret";
}

/* ---- templates in contents ---- */

static bool find_env(const struct contents *c, struct sw_tmpl_value name, struct sw_tmpl_value *out)
{
    for (size_t i = c->task->spec->container->n_env; i-- > 0;) {
        const char *env = c->env[i];

        if (strnlen(env, name.len) == name.len && memcmp(env, name.bytes, name.len) == 0 &&
            env[name.len] == '=') {
            const bool has_secret = sw_template_has_secret(c->task->spec->container->env[i]);

            *out = sw_tmpl_string(has_secret ? NULL : env + name.len + 1);
            return true;
        }
    }
    return false;
}

/* {{secret "x"}} and {{config "x"}} match the target in the container, as in Docker, or else the
 * name. */
static const struct item *find_item(const struct contents *c, const char *function,
                                    struct sw_tmpl_value name)
{
    const struct item *found = NULL;

    for (size_t i = 0; i < c->n; i++) {
        const struct item *it = &c->items[i];

        if (strcmp(function, kind(it)) != 0)
            continue;
        if (sw_tmpl_equals(name, it->file->name)) {
            found = it;
            break;
        }
        if (sw_tmpl_equals(name, it->name))
            found = it;
    }
    return found;
}

static bool call(const void *arg, const char *function, struct sw_tmpl_value name,
                 struct sw_tmpl_value *out)
{
    const struct item *found = find_item(arg, function, name);

    if (strcmp(function, "env") == 0)
        return find_env(arg, name, out);
    if (found != NULL)
        *out = sw_tmpl_bytes(found->data.p, found->data.len);
    return found != NULL;
}

static void *alloc_locked(size_t len)
{
    struct locked_buf b;
    struct sw_err err;

    return locked_buf_new(&b, NULL, len, &err) == 0 ? b.p : NULL;
}

static void free_locked(void *p, size_t len)
{
    locked_buf_free(&(struct locked_buf){ p, len });
}

static const struct sw_tmpl_allocator locked = { alloc_locked, free_locked };

static int fill_env(struct contents *c, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *s = c->task->spec->container;
    int r = 0;

    c->env = sw_calloc(s->n_env + 1, sizeof(*c->env));
    for (size_t i = 0; r == 0 && i < s->n_env; i++) {
        if (sw_template_has_secret(s->env[i]))
            c->env[i] = sw_strdup(s->env[i]);
        else
            r = template_expand(s->env[i], c->task, &c->o.node, &c->env[i], err);
    }
    return r;
}

static int fill(struct contents *c, struct item *it, struct sw_err *err)
{
    SW_CLEANUP(sw_template_result_fini)
    struct sw_template_result result = { .arena.allocator = &locked };
    struct sw_template t;
    char slot[TEMPLATE_SLOT];
    int r;

    template_values(&t, slot, c->task, &c->o.node);
    t.call = call;
    t.call_arg = c;
    r = sw_template_fill(sw_tmpl_bytes(it->data.p, it->data.len), &t, SW_CONFIG_BYTES_MAX, &result,
                         err);
    if (r == 0 && result.text.unknown)
        r = sw_err_set(err, SW_E_INVALID,
                       "\"env\" cannot read a variable that has a secret: use \"secret\" instead");
    if (r == 0)
        r = locked_buf_new(&it->full, result.text.bytes, result.text.len, err);
    return r < 0 ? sw_err_wrap(err, "%s '%s'", kind(it), it->name) : 0;
}

/* ---- secrets in variables ---- */

/* Final line ends are dropped, as by $(cat FILE) in the images that read a password from a file. */
static bool call_in_variable(const void *arg, const char *function, struct sw_tmpl_value name,
                             struct sw_tmpl_value *out)
{
    const struct item *it = find_item(arg, function, name);

    if (it == NULL)
        return false;
    *out = it->golang ? sw_tmpl_bytes(it->full.p, it->full.len)
                      : sw_tmpl_bytes(it->data.p, it->data.len);
    while (out->len > 0 && (out->bytes[out->len - 1] == '\n' || out->bytes[out->len - 1] == '\r'))
        out->len--;
    return true;
}

/* Whether a later entry of the environment replaces or removes entry @i. */
static bool is_overridden(const struct contents *c, size_t i)
{
    const size_t len = strcspn(c->env[i], "=");

    for (size_t k = i + 1; c->env[k] != NULL; k++) {
        if (strcspn(c->env[k], "=") == len && memcmp(c->env[k], c->env[i], len) == 0)
            return true;
    }
    return false;
}

static int add_variable(struct contents *c, const char *text, struct sw_err *err)
{
    SW_CLEANUP(sw_template_result_fini)
    struct sw_template_result result = { .arena.allocator = &locked };
    struct variable *v = &c->variables[c->n_variables];
    struct sw_template t;
    char slot[TEMPLATE_SLOT];

    template_values(&t, slot, c->task, &c->o.node);
    t.call = call_in_variable;
    t.call_arg = c;
    if (sw_template_fill_variable(text, &t, &result, err) < 0 ||
        locked_buf_new(&v->value, result.text.bytes, result.text.len, err) < 0)
        return err->code;
    v->name = sw_strndup(text, strcspn(text, "="));
    sw_array_grow(c->files, c->n + c->n_variables, 1);
    c->files[c->n + c->n_variables++] = (struct container_file){
        .target = v->name, .data = v->value.p, .len = v->value.len, .mode = DEFAULT_MODE
    };
    return 0;
}

static int add_variables(struct contents *c, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *s = c->task->spec->container;
    int r = 0;

    c->variables = sw_calloc(s->n_env + 1, sizeof(*c->variables));
    for (size_t i = 0; r == 0 && i < s->n_env; i++) {
        if (sw_template_has_secret(s->env[i]) && !is_overridden(c, i))
            r = add_variable(c, s->env[i], err);
    }
    return r;
}

/* ---- fetching ---- */

static void finish(struct contents *c)
{
    struct sw_err err = { 0 };
    int r = fill_env(c, &err);

    for (size_t i = 0; r == 0 && i < c->n; i++) {
        if (c->items[i].golang)
            r = fill(c, &c->items[i], &err);
    }
    for (size_t i = 0; r == 0 && i < c->n; i++) {
        const struct locked_buf *h = c->items[i].golang ? &c->items[i].full : &c->items[i].data;

        c->files[i].data = h->p;
        c->files[i].len = h->len;
    }
    if (r == 0)
        (void)add_variables(c, &err);
    c->o.done(c->o.arg, &err); /* may free c */
}

/* Errors that neither a retry nor another manager would change. */
static bool is_final(int code)
{
    return code == SW_E_PERMISSION || code == SW_E_NOT_FOUND || code == SW_E_INVALID;
}

static void on_answer(void *arg, const Swarm__V1__ContentReply *reply, const struct sw_err *err)
{
    struct contents *c = arg;
    struct item *it = &c->items[c->at];
    struct sw_err why = *err;

    c->asking = false;
    if (c->freed) {
        contents_free(c);
        return;
    }
    if (why.code == 0 && reply->templating[0] != '\0' && strcmp(reply->templating, "golang") != 0)
        (void)sw_err_set(&why, SW_E_INVALID, "template driver \"%s\" is not supported",
                         reply->templating);
    if (why.code == 0 && locked_buf_new(&it->data, reply->data.data, reply->data.len, &why) == 0) {
        it->golang = reply->templating[0] != '\0';
        c->at++;
        sw_timer_start(&c->next, 0);
        return;
    }
    if (!is_final(why.code)) {
        log_debug("%s=%s not fetched yet: %s", kind(it), it->name, why.msg);
        sw_timer_start(&c->next, RETRY_MS);
        return;
    }
    (void)sw_err_wrap(&why, "%s '%s'", kind(it), it->name);
    c->o.done(c->o.arg, &why); /* may free c */
}

static void on_next(void *arg)
{
    struct contents *c = arg;
    Swarm__V1__ContentRequest req = SWARM__V1__CONTENT_REQUEST__INIT;
    const struct worker_options *w = c->o.worker;
    struct sw_err err;

    if (c->at == c->n) {
        finish(c);
        return;
    }
    req.task = c->task->key;
    req.key = c->items[c->at].key;
    req.config = c->items[c->at].config;
    req.offset = c->o.offset;
    c->asking = true;
    if (w->ask_content(w->arg, &req, on_answer, c, &err) == 0)
        return;
    c->asking = false;
    sw_timer_start(&c->next, RETRY_MS);
}

/* ---- file targets ---- */

static int parse_id(const char *text, const char *what, uint32_t *out, struct sw_err *err)
{
    uint64_t n;

    *out = 0;
    if (text[0] == '\0')
        return 0;
    if (text[0] < '0' || text[0] > '9' || sw_uint_parse(text, UINT32_MAX - 1, &n) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid %s \"%s\": must be a number", what, text);
    *out = (uint32_t)n;
    return 0;
}

static int set_target(struct item *it, struct container_file *f, struct sw_err *err)
{
    const char *name;

    if (it->file == NULL)
        return sw_err_set(err, SW_E_INVALID, "it has no file target");
    name = it->file->name[0] != '\0' ? it->file->name : it->name;
    it->target = name[0] == '/' ? sw_strdup(name)
                                : sw_asprintf(it->config ? "/%s" : "/run/secrets/%s", name);
    f->target = it->target;
    f->mode = it->file->mode != 0 ? it->file->mode : DEFAULT_MODE;
    return parse_id(it->file->uid, "UID", &f->uid, err) < 0 ||
                   parse_id(it->file->gid, "GID", &f->gid, err) < 0
               ? err->code
               : 0;
}

static int list(struct contents *c, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *s = c->task->spec->container;

    c->items = sw_calloc(s->n_secrets + s->n_configs + 1, sizeof(*c->items));
    c->files = sw_calloc(s->n_secrets + s->n_configs + 1, sizeof(*c->files));
    for (size_t i = 0; i < s->n_secrets; i++) {
        if (!sw_project_is_part(s->secrets[i]) || !sw_project_has_mounts(s))
            c->items[c->n++] = (struct item){ .name = s->secrets[i]->name,
                                              .file = s->secrets[i]->file,
                                              .key = s->secrets[i]->key };
    }
    for (size_t i = 0; i < s->n_configs; i++) {
        if (!s->configs[i]->runtime) /* a runtime config is for the engine, not for the container */
            c->items[c->n++] = (struct item){ .config = true,
                                              .name = s->configs[i]->name,
                                              .file = s->configs[i]->file,
                                              .key = s->configs[i]->key };
    }
    for (size_t i = 0; i < c->n; i++) {
        if (set_target(&c->items[i], &c->files[i], err) < 0)
            return sw_err_wrap(err, "%s '%s'", kind(&c->items[i]), c->items[i].name);
    }
    return 0;
}

int contents_new(struct contents **out, const struct contents_options *o, struct sw_err *err)
{
    struct contents *c = sw_calloc(1, sizeof(*c));

    c->o = *o;
    c->task = pb_clone(o->task);
    sw_timer_init(&c->next, o->worker->loop, on_next, c);
    if (list(c, err) < 0) {
        contents_free(c);
        return err->code;
    }
    sw_timer_start(&c->next, 0);
    *out = c;
    return 0;
}

const struct container_file *contents_files(const struct contents *c, size_t *n)
{
    *n = c != NULL ? c->n + c->n_variables : 0;
    return c != NULL ? c->files : NULL;
}
