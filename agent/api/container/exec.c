/* SPDX-License-Identifier: Apache-2.0
 * exec.c - docker exec: an additional process in a running container.
 *
 *   CREATED --POST start--> RUNNING --exit, or failure to start--> ENDED
 *
 * A client first creates an exec instance, which gets an ID, and then starts it, which attaches the
 * client. It asks for the exit code afterwards, so instances that are not running are kept, up to
 * the most recent EXECS_IDLE.
 *
 * In the container of a task, the second half of an exec ID is the ID of the task. Any manager can
 * therefore find the node of an exec instance without keeping state. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/container/console.h"
#include "agent/base/event/event.h"
#include "agent/container/ctr.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/id.h"
#include "common/base/list.h"
#include "common/rules/signal_name.h"

#define EXECS_IDLE       1000
#define EXEC_ID_BYTES    32
#define EXEC_STRINGS_MAX 4096 /* limit on the entries of Cmd, and on those of Env */

enum exec_state { EXEC_CREATED, EXEC_RUNNING, EXEC_ENDED };

struct exec {
    struct sw_list link;
    struct execs *all;
    char id[2 * EXEC_ID_BYTES + 1];
    char container_id[CONTAINER_ID_CHARS + 1];
    json_t *config; /* the body of the create request */
    struct sw_detach_keys keys;
    enum exec_state state;
    struct container_exec *process; /* only while running */
    struct console *console;        /* only while running; NULL if no client is attached */
    struct http_request *detached;  /* a start request with Detach that awaits its reply */
    int pid;
    int exit_code;
};

struct execs {
    const struct agent_api *a;
    struct sw_list list; /* ordered by when each was created or ended, oldest first */
    size_t idle;
};

#define exec_of(l) sw_list_entry(l, struct exec, link)

struct execs *execs_new(const struct agent_api *a)
{
    struct execs *all = sw_calloc(1, sizeof(*all));

    all->a = a;
    sw_list_init(&all->list);
    return all;
}

static void exec_free(struct exec *x)
{
    sw_list_del(&x->link);
    container_exec_free(x->process);
    json_decref(x->config);
    sw_free(x);
}

void execs_free(struct execs *all)
{
    if (all == NULL)
        return;
    while (!sw_list_empty(&all->list))
        exec_free(exec_of(all->list.next));
    sw_free(all);
}

/* Newest first: clients ask for the instance that they have just created, or that has just ended. */
static struct exec *find(const struct execs *all, const char *id)
{
    for (struct sw_list *l = all->list.prev; l != &all->list; l = l->prev) {
        if (strcmp(exec_of(l)->id, id) == 0)
            return exec_of(l);
    }
    return NULL;
}

const char *execs_container(const struct execs *all, const char *id)
{
    const struct exec *x = find(all, id);

    return x != NULL ? x->container_id : NULL;
}

bool api_task_of_name(const char *name, struct sw_id *out)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && sw_id_parse(dot + 1, out);
}

static void make_id(struct exec *x, const struct container_ref *c)
{
    uint8_t id[EXEC_ID_BYTES];
    struct sw_id task;

    sw_random(id, sizeof(id));
    if (!c->standalone && api_task_of_name(c->name, &task))
        memcpy(id + sizeof(id) - sizeof(task.b), task.b, sizeof(task.b));
    sw_hex(id, sizeof(id), x->id);
}

bool execs_task_of_id(const char *id, char out[SW_ID_CHARS + 1])
{
    uint8_t bytes[EXEC_ID_BYTES];
    struct sw_id task;

    if (strlen(id) != 2 * sizeof(bytes) || !sw_hex_parse(id, bytes, sizeof(bytes)))
        return false;
    memcpy(task.b, bytes + sizeof(bytes) - sizeof(task.b), sizeof(task.b));
    sw_id_format(&task, out);
    return true;
}

json_t *execs_of(const struct execs *all, const char *container_id)
{
    json_t *ids = NULL;

    sw_list_each(l, &all->list)
    {
        const struct exec *x = exec_of(l);

        if (x->state != EXEC_RUNNING || strcmp(x->container_id, container_id) != 0)
            continue;
        if (ids == NULL)
            ids = json_array();
        (void)json_array_append_new(ids, json_string(x->id));
    }
    return ids != NULL ? ids : json_null();
}

/* @code: the exit code, or -1 for none */
static void emit_event(const struct exec *x, const char *action, int code)
{
    char status[12];
    const struct event_attribute more[] = { { "execID", x->id }, { "exitCode", status } };

    (void)snprintf(status, sizeof(status), "%d", code);
    api_container_event(x->all->a, x->container_id, action, more, code < 0 ? 1 : 2);
}

/* "exec_start: sh -c true" */
static void emit_command_event(const struct exec *x, const char *action)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *word;
    size_t i;

    sw_buf_printf(&text, "%s:", action);
    json_array_foreach(docker_json_get(x->config, "Cmd"), i, word)
    {
        sw_buf_putc(&text, ' ');
        sw_buf_puts(&text, json_string_value(word));
    }
    emit_event(x, sw_buf_str(&text), -1);
}

/* Records that @x is not running, and drops the oldest such instance if there are too many. */
static void mark_idle(struct execs *all, struct exec *x)
{
    sw_list_del(&x->link);
    sw_list_push_back(&all->list, &x->link);
    if (++all->idle <= EXECS_IDLE)
        return;
    sw_list_each(l, &all->list)
    {
        if (exec_of(l)->state == EXEC_RUNNING)
            continue;
        exec_free(exec_of(l));
        all->idle--;
        return;
    }
}

/* ---- create ---- */

static int check_strings(const json_t *body, const char *key, struct sw_err *err)
{
    char where[64];
    const json_t *v;
    size_t i;

    (void)snprintf(where, sizeof(where), "ExecConfig.%s", key);
    if (docker_json_check(body, key, JSON_ARRAY, where, err) < 0)
        return err->code;
    if (json_array_size(docker_json_get(body, key)) > EXEC_STRINGS_MAX)
        return sw_err_set(err, SW_E_INVALID, "%s: more than %d strings", key, EXEC_STRINGS_MAX);
    json_array_foreach(docker_json_get(body, key), i, v)
    {
        if (!json_is_string(v))
            return sw_err_set(err, SW_E_INVALID,
                              "json: cannot unmarshal into Go struct field %s of type string",
                              where);
    }
    return 0;
}

static int check(const json_t *body, struct sw_err *err)
{
    static const char *const texts[] = { "User", "WorkingDir", "DetachKeys" };
    static const char *const flags[] = { "AttachStdin", "AttachStdout", "AttachStderr", "Tty",
                                         "Privileged" };

    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++)
        if (docker_json_check(body, texts[i], JSON_STRING, "ExecConfig", err) < 0)
            return err->code;
    for (size_t i = 0; i < SW_ARRAY_LEN(flags); i++)
        if (docker_json_check(body, flags[i], JSON_TRUE, flags[i], err) < 0)
            return err->code;
    if (docker_json_check(body, "ConsoleSize", JSON_ARRAY, "ConsoleSize", err) < 0)
        return err->code;
    if (check_strings(body, "Cmd", err) < 0 || check_strings(body, "Env", err) < 0)
        return err->code;
    if (json_array_size(docker_json_get(body, "Cmd")) == 0)
        return sw_err_set(err, SW_E_INVALID, "No exec command specified");
    return 0;
}

/* Return: 0 if the container is running and not paused. */
static int find_running(const struct agent_api *a, const char *name, struct container_ref *c,
                        struct sw_err *err)
{
    int r = api_container_find(a, name, c, err);

    if (r < 0)
        return r;
    if (c->container == NULL || container_state(c->container) != CONTAINER_RUNNING)
        return sw_err_set(err, SW_E_CONFLICT, "Container %s is not running", c->id);
    if (container_is_paused(c->container))
        return sw_err_set(err, SW_E_CONFLICT,
                          "Container %s is paused, unpause the container before exec", name);
    return 0;
}

static void on_create(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_detach_keys keys;
    struct container_ref c;
    struct sw_err err = { 0 };
    json_t *body = NULL;
    struct exec *x;
    int r = http_body_json(req, false, &body, &err);

    if (r == 0)
        r = check(body, &err);
    if (r == 0)
        r = console_parse_keys(&keys, docker_json_str(body, "DetachKeys"), &err);
    if (r == 0)
        r = find_running(a, http_arg(req, "id"), &c, &err);
    if (r != 0) {
        json_decref(body);
        http_reply_err(req, &err);
        return;
    }
    x = sw_calloc(1, sizeof(*x));
    make_id(x, &c);
    memcpy(x->container_id, c.id, sizeof(x->container_id));
    x->all = a->execs;
    x->config = body;
    x->keys = keys;
    sw_list_init(&x->link);
    mark_idle(a->execs, x);
    emit_command_event(x, "exec_create");
    http_reply_json(req, 201, json_pack("{s:s}", "Id", x->id));
}

/* ---- events of the process ---- */

static void ended(struct exec *x, int exit_code)
{
    struct container_exec *process = x->process;
    struct console *console = x->console;

    x->process = NULL;
    x->console = NULL;
    x->state = EXEC_ENDED;
    x->exit_code = exit_code;
    mark_idle(x->all, x);
    emit_event(x, "exec_die", exit_code);
    console_end(console);
    container_exec_free(process);
}

static void on_started(struct container_exec *process, pid_t pid, void *data)
{
    struct exec *x = data;
    struct http_request *req = x->detached;

    (void)process;
    x->pid = pid;
    x->detached = NULL;
    if (req != NULL)
        http_reply_empty(req, 200);
}

/* As with Docker, an attached client receives the error as output. */
static void report_failure(struct exec *x, int exit_code, const struct sw_err *err)
{
    struct http_request *req = x->detached;
    /* dockerd itself rejects an unknown user and a stopped container; runc reports the rest */
    bool from_runtime = err->code != SW_E_INVALID && err->code != SW_E_CONFLICT;
    char text[SW_ERR_MSG_MAX + 128];

    (void)snprintf(text, sizeof(text), "%s%s%s",
                   from_runtime ? "OCI runtime exec failed: exec failed: unable to start container "
                                  "process: "
                                : "",
                   err->msg, from_runtime ? ": unknown" : "");
    x->detached = NULL;
    if (req != NULL)
        http_reply_error(req,
                         exit_code == CONTAINER_EXIT_NOT_FOUND || exit_code == CONTAINER_EXIT_CANNOT
                             ? 400
                             : http_status_of(err->code),
                         "%s", text);
    if (x->console == NULL)
        return;
    console_output(x->console, CONTAINER_STDOUT, text, strlen(text));
    console_output(x->console, CONTAINER_STDOUT, "\r\n", 2);
}

static void on_failed(struct container_exec *process, int exit_code, const struct sw_err *err,
                      void *data)
{
    (void)process;
    report_failure(data, exit_code, err);
    ended(data, exit_code == CONTAINER_EXIT_NOT_FOUND ? exit_code : CONTAINER_EXIT_CANNOT);
}

static void on_output(struct container_exec *process, enum container_stdio which, const uint8_t *p,
                      size_t len, void *data)
{
    struct exec *x = data;

    (void)process;
    if (x->console != NULL)
        console_output(x->console, which, p, len);
}

static void on_drained(struct container_exec *process, void *data)
{
    struct exec *x = data;

    (void)process;
    if (x->console != NULL)
        console_drained(x->console);
}

static void on_exited(struct container_exec *process, int exit_code, void *data)
{
    (void)process;
    ended(data, exit_code);
}

/* ---- the attached client ---- */

static int client_write(void *arg, const void *p, size_t len, struct sw_err *err)
{
    return container_exec_write(((struct exec *)arg)->process, p, len, err);
}

static size_t client_queued(void *arg)
{
    return container_exec_queued(((struct exec *)arg)->process);
}

static void client_shutdown(void *arg)
{
    container_exec_shutdown(((struct exec *)arg)->process);
}

static void client_pause(void *arg, bool pause)
{
    const struct exec *x = arg;

    if (x->process != NULL)
        container_exec_pause(x->process, pause);
}

/* As with Docker, the process keeps running. Its stdin is closed unless that is a terminal. */
static void client_left(void *arg)
{
    struct exec *x = arg;

    x->console = NULL;
    emit_event(x, "exec_detach", -1);
    if (x->process != NULL)
        container_exec_shutdown(x->process);
}

static void on_detached_gone(struct http_request *req, void *arg)
{
    ((struct exec *)arg)->detached = NULL;
    http_abort(req);
}

/* ---- start ---- */

/* ConsoleSize is [rows, columns]. */
static void size_of(const json_t *body, struct container_exec_options *o)
{
    const json_t *size = docker_json_get(body, "ConsoleSize");

    if (json_array_size(size) != 2)
        return;
    o->tty_rows = (unsigned)json_integer_value(json_array_get(size, 0)) & 0xffff;
    o->tty_cols = (unsigned)json_integer_value(json_array_get(size, 1)) & 0xffff;
}

/* Return: a NULL-terminated array of borrowed strings, to be released with sw_free(). */
static const char **strings(const json_t *list)
{
    const char **v = sw_calloc(json_array_size(list) + 1, sizeof(*v));
    const json_t *s;
    size_t i;

    json_array_foreach(list, i, s) v[i] = json_string_value(s);
    return v;
}

static int run(struct exec *x, struct container *c, const json_t *start_options, bool detach,
               struct sw_err *err)
{
    const struct container_exec_events ev = { .started = on_started,
                                              .failed = on_failed,
                                              .output = on_output,
                                              .drained = on_drained,
                                              .exited = on_exited,
                                              .data = x };
    const struct agent_api *a = x->all->a;
    SW_CLEANUP(sw_free_ptr) const char **argv = strings(docker_json_get(x->config, "Cmd"));
    SW_CLEANUP(sw_free_ptr) const char **env = strings(docker_json_get(x->config, "Env"));
    struct container_exec_options o = {
        .argv = argv,
        .env = env,
        .cwd = docker_json_str(x->config, "WorkingDir"),
        .user = docker_json_str(x->config, "User"),
        .tty = docker_json_bool(x->config, "Tty", false),
        .in = docker_json_bool(x->config, "AttachStdin", false),
        .privileged = docker_json_bool(x->config, "Privileged", false),
    };

    /* a terminal is kept even when detached, so that a shell on it keeps running */
    o.discard = detach && !o.tty;
    size_of(x->config, &o);
    size_of(start_options, &o);
    if (o.privileged)
        ctr_allow_routing(ctr_table_find(a->ctr_table, x->container_id));
    return container_exec(&x->process, c, &o, &ev, err);
}

static void start(struct exec *x, struct http_request *req, struct container *c,
                  const json_t *start_options)
{
    static const struct console_ops ops = { client_write, client_queued, client_shutdown,
                                            client_pause, client_left };
    bool detach = docker_json_bool(start_options, "Detach", false);
    bool tty = docker_json_bool(x->config, "Tty", false);
    struct console_options o = { .raw = docker_json_bool(start_options, "Tty", false),
                                 .in = docker_json_bool(x->config, "AttachStdin", false),
                                 .out = docker_json_bool(x->config, "AttachStdout", false),
                                 .err = docker_json_bool(x->config, "AttachStderr", false) };
    struct sw_err err;

    if (tty)
        o.keys = x->keys;
    if (detach) {
        x->detached = req;
        http_on_close(req, on_detached_gone, x);
    } else {
        x->console = console_new(req, &o, &ops, x); /* only a WebSocket can fail */
    }
    x->state = EXEC_RUNNING;
    x->all->idle--;
    emit_command_event(x, "exec_start");
    if (run(x, c, start_options, detach, &err) < 0) {
        report_failure(x, CONTAINER_EXIT_CANNOT, &err);
        ended(x, CONTAINER_EXIT_CANNOT);
    }
}

static struct exec *find_or_refuse(const struct agent_api *a, struct http_request *req)
{
    const char *id = http_arg(req, "id");
    struct exec *x = find(a->execs, id);

    if (x == NULL)
        http_reply_error(req, 404, "No such exec instance: %s", id);
    return x;
}

static void on_start(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct exec *x = find_or_refuse(a, req);
    struct container_ref c;
    struct sw_err err;
    json_auto_t *start_options = NULL;

    if (x == NULL)
        return;
    if (http_body_json(req, true, &start_options, &err) < 0 ||
        find_running(a, x->container_id, &c, &err) < 0)
        http_reply_err(req, &err);
    else if (x->state != EXEC_CREATED)
        http_reply_error(req, 409, "Error: Exec command %s %s", x->id,
                         x->state == EXEC_RUNNING ? "is already running" : "has already run");
    else
        start(x, req, c.container, start_options);
}

static void on_resize(struct http_request *req, void *arg)
{
    struct exec *x = find_or_refuse(arg, req);
    struct sw_err err;
    unsigned rows;
    unsigned cols;

    if (x == NULL)
        return;
    if (api_terminal_size(req, &rows, &cols, &err) < 0)
        http_reply_err(req, &err);
    else if (x->process == NULL)
        http_reply_error(req, 409, "exec process is not started");
    else
        api_reply_ok(req, container_exec_resize(x->process, rows, cols, &err) < 0 ? &err : NULL);
}

/* Docker has no such route. The signal goes to the process group, as one from a terminal does. */
static void on_kill(struct http_request *req, void *arg)
{
    const struct exec *x = find_or_refuse(arg, req);
    const char *name = http_query(req, "signal");
    const int signo = name != NULL && name[0] != '\0' ? sw_signal(name) : SIGKILL;
    struct sw_err err;

    if (x == NULL)
        return;
    if (signo == 0)
        http_reply_error(req, 400, "Invalid signal: %s", name);
    else if (x->process == NULL)
        http_reply_error(req, 409, "the process is not running");
    else
        api_reply_no_content(req, container_exec_signal(x->process, signo, &err) < 0 ? &err : NULL);
}

/* ---- inspect ---- */

static json_t *process_json(const json_t *config)
{
    const json_t *cmd = docker_json_get(config, "Cmd");
    const char *user = docker_json_str(config, "User");
    json_t *arguments = json_array();
    json_t *o;

    for (size_t i = 1; i < json_array_size(cmd); i++)
        (void)json_array_append(arguments, json_array_get(cmd, i));
    o = json_pack("{s:b,s:O,s:o,s:b}", "tty", docker_json_bool(config, "Tty", false), "entrypoint",
                  json_array_get(cmd, 0), "arguments", arguments, "privileged",
                  docker_json_bool(config, "Privileged", false));
    if (user != NULL && *user != '\0')
        (void)json_object_set_new(o, "user", json_string(user));
    return o;
}

static void on_inspect(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const struct exec *x = find_or_refuse(a, req);
    SW_CLEANUP(sw_free_ptr) char *keys = NULL;
    struct container_ref c;
    struct sw_err err;

    if (x == NULL)
        return;
    if (api_container_find(a, x->container_id, &c, &err) < 0) {
        http_reply_error(req, 404, "No such exec instance: %s", x->id);
        return;
    }
    keys = sw_base64_encode(x->keys.keys,
                            *docker_json_text(x->config, "DetachKeys") != '\0' ? x->keys.len : 0);
    http_reply_json(req, 200,
                    json_pack("{s:s,s:b,s:o,s:o,s:b,s:b,s:b,s:b,s:s,s:s*,s:i}", "ID", x->id,
                              "Running", x->state == EXEC_RUNNING, "ExitCode",
                              x->state == EXEC_ENDED ? json_integer(x->exit_code) : json_null(),
                              "ProcessConfig", process_json(x->config), "OpenStdin",
                              docker_json_bool(x->config, "AttachStdin", false), "OpenStderr",
                              docker_json_bool(x->config, "AttachStderr", false), "OpenStdout",
                              docker_json_bool(x->config, "AttachStdout", false), "CanRemove",
                              false, "ContainerID", x->container_id, "DetachKeys", keys, "Pid",
                              x->pid));
}

static const struct http_route routes[] = {
    { "POST", "/containers/{id:.*}/exec", on_create, HTTP_BODY_WHOLE, 0 },
    { "POST", "/exec/{id}/start", on_start, HTTP_BODY_WHOLE, 0 },
    { "POST", "/exec/{id}/resize", on_resize, HTTP_BODY_WHOLE, 0 },
    { "POST", "/exec/{id}/kill", on_kill, HTTP_BODY_WHOLE, 0 },
    { "GET", "/exec/{id}/json", on_inspect, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_execs = { routes, SW_ARRAY_LEN(routes) };
