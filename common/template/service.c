/* SPDX-License-Identifier: Apache-2.0 */
#include "common/template/service.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"

#define LABELS ".Service.Labels"

/* The kernel's limit for one environment variable (MAX_ARG_STRLEN; see execve(2)). */
#define FIELD_BYTES_MAX ((size_t)128 * 1024)
#define SHORT_BYTES     256

/* A template without loops stays within the limits that grow with its length. The rest is for loops:
 * about 16,000 steps for a field and 128,000 for the contents of a file. */
#define OUTPUT_BYTES_PER_STEP  8
#define STEPS_PER_SOURCE_BYTE  2
#define MEMORY_PER_OUTPUT_BYTE 8
#define MEMORY_PER_SOURCE_BYTE 32

static const char *const content_functions[] = { "secret", "config", "env", NULL };
static const char *const variable_functions[] = { "secret", NULL };

/* ---- placeholders ---------------------------------------------------------------------------- */

/* The first templates consisted of placeholders, whose syntax differs from Go's: the key
 * in .Service.Labels.KEY may have any bytes, and quoted names have no escapes. Stored templates
 * depend on that, so an action is first tried as a placeholder. */

static bool remove_prefix(struct sw_tmpl_value *s, const char *prefix)
{
    size_t len = strlen(prefix);

    if (s->len < len || memcmp(s->bytes, prefix, len) != 0)
        return false;
    *s = sw_tmpl_bytes(s->bytes + len, s->len - len);
    return true;
}

/* Return: true if @s is @head, spaces and a quoted name, which is stored in @name. */
static bool quoted_argument(struct sw_tmpl_value s, const char *head, struct sw_tmpl_value *name)
{
    if (!remove_prefix(&s, head) || !remove_prefix(&s, " "))
        return false;
    while (remove_prefix(&s, " "))
        ;
    if (s.len < 2 || s.bytes[0] != '"' || s.bytes[s.len - 1] != '"')
        return false;
    *name = sw_tmpl_bytes(s.bytes + 1, s.len - 2);
    return true;
}

/* Where any name has a value, this keeps a pipeline from being taken for a name. */
static bool is_plain_name(struct sw_tmpl_value name)
{
    return name.len > 0 && memchr(name.bytes, '|', name.len) == NULL &&
           memchr(name.bytes, '"', name.len) == NULL &&
           (name.len < 2 || memcmp(name.bytes + name.len - 2, " -", 2) != 0);
}

static bool find_label(const struct sw_template *t, struct sw_tmpl_value key,
                       struct sw_tmpl_value *out)
{
    *out = sw_tmpl_string(NULL);
    if (t->labels_unknown)
        return is_plain_name(key);
    for (size_t i = 0; i < t->n_labels; i++) {
        if (sw_tmpl_equals(key, t->labels[i]->key)) {
            *out = sw_tmpl_string(t->labels[i]->value);
            return true;
        }
    }
    return false;
}

static bool placeholder(void *arg, struct sw_tmpl_value text, struct sw_tmpl_value *out)
{
    const struct sw_template *t = arg;
    const struct {
        const char *name, *value;
    } fields[] = {
        { ".Service.ID", t->service_id },    { ".Service.Name", t->service_name },
        { ".Node.ID", t->node_id },          { ".Node.Hostname", t->node_hostname },
        { ".Node.Platform.OS", t->node_os }, { ".Node.Platform.Architecture", t->node_arch },
        { ".Task.ID", t->task_id },          { ".Task.Name", t->task_name },
        { ".Task.Slot", t->task_slot },
    };
    struct sw_tmpl_value name;

    for (size_t i = 0; i < SW_ARRAY_LEN(fields); i++) {
        if (sw_tmpl_equals(text, fields[i].name)) {
            *out = sw_tmpl_string(fields[i].value);
            return true;
        }
    }
    if (quoted_argument(text, "index " LABELS, &name))
        return find_label(t, name, out);
    for (const char *const *f = content_functions; t->call != NULL && *f != NULL; f++) {
        if (quoted_argument(text, *f, &name))
            return t->call(t->call_arg, *f, name, out) && (!out->unknown || is_plain_name(name));
    }
    return remove_prefix(&text, LABELS ".") && text.len > 0 && find_label(t, text, out);
}

/* ---- evaluation ------------------------------------------------------------------------------ */

static bool call(void *arg, const char *function, struct sw_tmpl_value name,
                 struct sw_tmpl_value *out)
{
    const struct sw_template *t = arg;

    if (t->call(t->call_arg, function, name, out))
        return true;
    if (strcmp(function, "env") != 0)
        return false;
    *out = sw_tmpl_string(""); /* as in Docker, a variable that is not set is empty */
    return true;
}

/* Return: false if the arena has no memory. */
static bool label_map(const struct sw_template *t, struct sw_tmpl_arena *arena,
                      struct sw_tmpl_value *out)
{
    struct sw_tmpl_member *members = sw_tmpl_arena_alloc(arena, t->n_labels, sizeof(*members));

    if (members == NULL)
        return false;
    for (size_t i = 0; i < t->n_labels; i++)
        members[i] =
            (struct sw_tmpl_member){ t->labels[i]->key, sw_tmpl_string(t->labels[i]->value) };
    *out = sw_tmpl_map(members, t->n_labels);
    out->string_map = true;
    return true;
}

static int evaluate(const struct sw_tmpl *parsed, const struct sw_template *t,
                    const struct sw_tmpl_options *options, struct sw_template_result *out,
                    struct sw_err *err)
{
    struct sw_tmpl_member service[] = { { "Labels", { .unknown = true } },
                                        { "ID", sw_tmpl_string(t->service_id) },
                                        { "Name", sw_tmpl_string(t->service_name) } };
    const struct sw_tmpl_member platform[] = { { "Architecture", sw_tmpl_string(t->node_arch) },
                                               { "OS", sw_tmpl_string(t->node_os) } };
    const struct sw_tmpl_member node[] = { { "ID", sw_tmpl_string(t->node_id) },
                                           { "Hostname", sw_tmpl_string(t->node_hostname) },
                                           { "Platform", sw_tmpl_map(platform, 2) } };
    const struct sw_tmpl_member task[] = { { "ID", sw_tmpl_string(t->task_id) },
                                           { "Name", sw_tmpl_string(t->task_name) },
                                           { "Slot", sw_tmpl_string(t->task_slot) } };
    const struct sw_tmpl_member root[] = { { "Service", sw_tmpl_map(service, 3) },
                                           { "Node", sw_tmpl_map(node, 3) },
                                           { "Task", sw_tmpl_map(task, 3) } };

    if (parsed->has_actions && !t->labels_unknown && !label_map(t, &out->arena, &service[0].value))
        return sw_err_set(err, -ENOMEM, "out of memory");
    return sw_tmpl_exec(parsed, sw_tmpl_map(root, 3), options, &out->arena, &out->text, err);
}

static int fill(struct sw_tmpl_value source, const struct sw_template *t,
                const char *const *functions, size_t max_bytes, struct sw_template_result *out,
                struct sw_err *err)
{
    struct sw_template values = *t;
    struct sw_template placeholders = *t;
    const struct sw_tmpl_syntax syntax = { .functions = functions,
                                           .placeholder = placeholder,
                                           .arg = &placeholders,
                                           .short_errors = true };
    const struct sw_tmpl_options options = {
        .max_steps = max_bytes / OUTPUT_BYTES_PER_STEP + STEPS_PER_SOURCE_BYTE * source.len,
        .max_bytes = max_bytes,
        .call = call,
        .arg = &values,
    };
    struct sw_tmpl parsed;

    if (functions != content_functions)
        placeholders.call = NULL;
    out->arena.max_bytes = MEMORY_PER_OUTPUT_BYTE * max_bytes +
                           MEMORY_PER_SOURCE_BYTE * source.len +
                           t->n_labels * sizeof(struct sw_tmpl_member);
    if (sw_tmpl_parse(&parsed, source, &syntax, &out->arena, err) < 0)
        return err->code;
    return evaluate(&parsed, t, &options, out, err);
}

int sw_template_fill(struct sw_tmpl_value source, const struct sw_template *t, size_t max_bytes,
                     struct sw_template_result *out, struct sw_err *err)
{
    return fill(source, t, t->call != NULL ? content_functions : NULL, max_bytes, out, err);
}

void sw_template_result_fini(struct sw_template_result *r)
{
    sw_tmpl_arena_fini(&r->arena);
}

static int fill_field(const char *text, const struct sw_template *t, struct sw_template_result *out,
                      struct sw_err *err)
{
    int r = fill(sw_tmpl_string(text), t, t->call != NULL ? variable_functions : NULL,
                 FIELD_BYTES_MAX + strlen(text), out, err);

    if (r == 0 && strlen(out->text.bytes) != out->text.len)
        r = sw_err_set(err, SW_E_INVALID, "the result has a zero byte");
    return r;
}

/* The error reaches a task's status or the log of a deploy, so it must not contain the value of a variable. */
static int name_template(const char *text, struct sw_err *err)
{
    size_t name_len = strcspn(text, "={");

    if (text[name_len] == '=')
        return sw_err_wrap(err, "template in the value of %.*s", (int)name_len, text);
    return sw_err_wrap(err, "template \"%.200s\"", text);
}

/* The leader expands the names of volumes very often, so this avoids the parser.
 * Return: false unless @text has only known fields such as {{.Task.Slot}}, and the result is short. */
static bool expand_fields(const char *text, struct sw_template t, char out[SHORT_BYTES])
{
    size_t len = 0;

    while (*text != '\0') {
        const char *open = strstr(text, "{{");
        const char *next = open != NULL ? open : text + strlen(text);
        struct sw_tmpl_value part = sw_tmpl_bytes(text, (size_t)(next - text));

        if (open == text) {
            next = strstr(open, "}}");
            if (next == NULL || open[2] != '.' || strncmp(open + 2, LABELS, strlen(LABELS)) == 0 ||
                !placeholder(&t, sw_tmpl_bytes(open + 2, (size_t)(next - open - 2)), &part))
                return false;
            next += 2;
        }
        if (part.unknown || len + part.len >= SHORT_BYTES)
            return false;
        memcpy(out + len, part.bytes, part.len);
        len += part.len;
        text = next;
    }
    out[len] = '\0';
    return true;
}

int sw_template_expand(const char *text, const struct sw_template *t, char **out,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_template_result_fini) struct sw_template_result result = { 0 };
    char expanded[SHORT_BYTES];

    if (expand_fields(text, *t, expanded)) {
        text = expanded;
    } else if (strstr(text, "{{") != NULL) {
        if (fill_field(text, t, &result, err) < 0)
            return name_template(text, err);
        if (result.text.unknown)
            return SW_TEMPLATE_UNKNOWN;
        text = result.text.bytes;
    }
    *out = sw_strdup(text);
    return 0;
}

int sw_template_check(const char *text, const struct sw_template *t, struct sw_err *err)
{
    SW_CLEANUP(sw_template_result_fini) struct sw_template_result result = { 0 };

    if (strstr(text, "{{") != NULL && fill_field(text, t, &result, err) < 0)
        return name_template(text, err);
    return 0;
}

/* ---- variables with secrets ------------------------------------------------------------------ */

bool sw_template_has_secret(const char *variable)
{
    SW_CLEANUP(sw_tmpl_arena_fini) struct sw_tmpl_arena arena = { 0 };
    const char *value = variable + strcspn(variable, "={/");
    struct sw_template anything = { .labels_unknown = true };
    bool found = false;
    const struct sw_tmpl_syntax syntax = { .functions = variable_functions,
                                           .placeholder = placeholder,
                                           .arg = &anything,
                                           .names_function = &found };
    struct sw_tmpl parsed;
    struct sw_err ignored; /* the evaluation reports it */

    if (value == variable || *value != '=' || strstr(value, "secret") == NULL)
        return false;
    arena.max_bytes = MEMORY_PER_OUTPUT_BYTE * (FIELD_BYTES_MAX + strlen(value)) +
                      MEMORY_PER_SOURCE_BYTE * strlen(value);
    (void)sw_tmpl_parse(&parsed, sw_tmpl_string(value), &syntax, &arena, &ignored);
    return found;
}

int sw_template_fill_variable(const char *variable, const struct sw_template *t,
                              struct sw_template_result *out, struct sw_err *err)
{
    return fill_field(strchr(variable, '=') + 1, t, out, err) < 0 ? name_template(variable, err)
                                                                  : 0;
}

static bool remove_any(struct sw_tmpl_value *s, const char *set)
{
    size_t n = 0;

    while (n < s->len && s->bytes[n] != '\0' && strchr(set, s->bytes[n]) != NULL)
        n++;
    *s = sw_tmpl_bytes(s->bytes + n, s->len - n);
    return n > 0;
}

bool sw_template_calls_secret(struct sw_tmpl_value text)
{
    static const char name[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
    const char *open;

    while (text.len > 0 && (open = sw_memmem(text.bytes, text.len, "{{", 2)) != NULL) {
        bool has_space;

        text = sw_tmpl_bytes(open + 2, text.len - (size_t)(open + 2 - text.bytes));
        (void)remove_any(&text, " -");
        if (!remove_prefix(&text, "secret"))
            continue;
        has_space =
            remove_any(&text, " ") && !remove_prefix(&text, "-") && !remove_prefix(&text, ".");
        if (remove_any(&text, "\"'`"))
            return true;
        /* The quotes are gone if a command has been split into words. */
        if (has_space && remove_any(&text, name)) {
            (void)remove_any(&text, " -");
            if (remove_prefix(&text, "}}"))
                return true;
        }
    }
    return false;
}

int sw_template_check_driver(const char *driver, struct sw_tmpl_value content, struct sw_err *err)
{
    if (*driver != '\0' || !sw_template_calls_secret(content))
        return 0;
    return sw_err_set(
        err, SW_E_INVALID,
        "{{secret ...}} is expanded only with a template driver: add "
        "\"template_driver: golang\" or --template-driver golang. " SW_TEMPLATE_OF_OTHERS);
}
