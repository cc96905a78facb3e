/* SPDX-License-Identifier: Apache-2.0
 * Fetching a task's secrets and configs from managers that answer, refuse or are unreachable. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/cluster/worker/contents.h"

enum { SECRET = 11, CONFIG = 12 };

struct fixture {
    uv_loop_t loop;
    struct worker_options w;
    Swarm__V1__AssignedTask task;
    Swarm__V1__TaskSpec spec;
    Swarm__V1__ContainerSpec container;
    Swarm__V1__SecretReference secret;
    Swarm__V1__ConfigReference config;
    Swarm__V1__FileTarget files[2];
    Swarm__V1__SecretReference *secrets[1];
    Swarm__V1__ConfigReference *configs[1];
    char *env[2];
    /* the managers */
    bool slow;     /* answers wait until the test sends them */
    unsigned away; /* the number of requests that find no manager */
    int refusal;   /* an error code, or 0 */
    const char *data[2];
    const char *driver; /* the config's template driver */
    unsigned asked;
    void (*answer)(void *, const Swarm__V1__ContentReply *, const struct sw_err *);
    void *answer_arg;
    Swarm__V1__ContentRequest req;
    uv_timer_t reply;
    /* the outcome */
    struct contents *c;
    bool done;
    struct sw_err err;
};

static void on_reply(uv_timer_t *t)
{
    struct fixture *f = t->data;
    Swarm__V1__ContentReply r = SWARM__V1__CONTENT_REPLY__INIT;
    struct sw_err err = { 0 };
    char data[64];

    (void)snprintf(data, sizeof(data), "%s", f->data[f->req.config]);
    r.data.data = (uint8_t *)data;
    r.data.len = strlen(data);
    if (f->req.config)
        r.templating = (char *)(uintptr_t)f->driver;
    if (f->refusal != 0)
        (void)sw_err_set(&err, f->refusal, "no");
    f->answer(f->answer_arg, f->refusal != 0 ? NULL : &r, &err);
    /* the real reply is wiped too, so no pointer to it may be kept */
    memset(data, 'x', sizeof(data));
}

static int ask(void *arg, const Swarm__V1__ContentRequest *req,
               void (*done)(void *, const Swarm__V1__ContentReply *, const struct sw_err *),
               void *done_arg, struct sw_err *err)
{
    struct fixture *f = arg;

    if (f->away > 0) {
        f->away--;
        return sw_err_set(err, SW_E_UNAVAILABLE, "no session");
    }
    assert_int_equal(req->task, 7);
    assert_int_equal(req->key, req->config ? CONFIG : SECRET);
    f->asked++;
    f->req = *req;
    f->answer = done;
    f->answer_arg = done_arg;
    return f->slow ? 0 : uv_timer_start(&f->reply, on_reply, 0, 0);
}

static void on_done(void *arg, const struct sw_err *err)
{
    struct fixture *f = arg;

    assert_false(f->done);
    f->done = true;
    f->err = *err;
}

static int setup(void **state)
{
    static char mode[] = "MODE=fast-{{.Task.Slot}}";
    struct fixture *f = calloc(1, sizeof(*f));

    assert_non_null(f);
    assert_int_equal(uv_loop_init(&f->loop), 0);
    assert_int_equal(uv_timer_init(&f->loop, &f->reply), 0);
    f->reply.data = f;
    f->w = (struct worker_options){ .loop = &f->loop, .ask_content = ask, .arg = f };
    swarm__v1__assigned_task__init(&f->task);
    swarm__v1__task_spec__init(&f->spec);
    swarm__v1__container_spec__init(&f->container);
    swarm__v1__secret_reference__init(&f->secret);
    swarm__v1__config_reference__init(&f->config);
    for (unsigned i = 0; i < 2; i++)
        swarm__v1__file_target__init(&f->files[i]);
    f->task.key = 7;
    f->task.slot = 2;
    f->task.spec = &f->spec;
    f->spec.container = &f->container;
    f->secret.key = SECRET;
    f->secret.name = (char *)(uintptr_t) "db.1";
    f->files[0].name = (char *)(uintptr_t) "db";
    f->secret.file = &f->files[0];
    f->config.key = CONFIG;
    f->config.name = (char *)(uintptr_t) "app.conf";
    f->files[1].name = (char *)(uintptr_t) "/etc/app.conf";
    f->files[1].uid = (char *)(uintptr_t) "33";
    f->files[1].gid = (char *)(uintptr_t) "44";
    f->files[1].mode = 0400;
    f->config.file = &f->files[1];
    f->secrets[0] = &f->secret;
    f->configs[0] = &f->config;
    f->container.secrets = f->secrets;
    f->container.n_secrets = 1;
    f->container.configs = f->configs;
    f->container.n_configs = 1;
    f->env[0] = mode;
    f->container.env = f->env;
    f->container.n_env = 1;
    f->data[0] = "hidden";
    f->data[1] = "a={{secret \"db\"}} {{env \"MODE\"}}";
    f->driver = "";
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    contents_free(f->c);
    uv_close((uv_handle_t *)&f->reply, NULL);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    free(f);
    return 0;
}

static int begin(struct fixture *f)
{
    const struct contents_options o = { .worker = &f->w,
                                        .task = &f->task,
                                        .node = { "node1", "linux", "x86_64" },
                                        .done = on_done,
                                        .arg = f };

    return contents_new(&f->c, &o, &f->err);
}

static void get(struct fixture *f)
{
    if (begin(f) < 0)
        fail_msg("%s", f->err.msg);
    while (!f->done && uv_run(&f->loop, UV_RUN_ONCE) != 0)
        ;
    assert_true(f->done);
}

static void is(const struct container_file *file, const char *target, const char *data)
{
    assert_string_equal(file->target, target);
    assert_int_equal(file->len, strlen(data));
    assert_memory_equal(file->data, data, strlen(data));
}

static void each_item_is_fetched_once_and_becomes_a_file(void **state)
{
    struct fixture *f = *state;
    const struct container_file *files;
    size_t n;

    get(f);
    files = contents_files(f->c, &n);
    assert_int_equal(f->err.code, 0);
    assert_int_equal(n, 2);
    assert_int_equal(f->asked, 2);
    is(&files[0], "/run/secrets/db", "hidden");
    assert_int_equal(files[0].mode, 0444);
    is(&files[1], "/etc/app.conf", f->data[1]);
    assert_int_equal(files[1].mode, 0400);
    assert_int_equal(files[1].uid, 33);
    assert_int_equal(files[1].gid, 44);
}

static void templates_are_expanded_only_with_a_template_driver(void **state)
{
    struct fixture *f = *state;
    size_t n;

    f->driver = "golang";
    get(f);
    assert_int_equal(f->err.code, 0);
    is(&contents_files(f->c, &n)[1], "/etc/app.conf", "a=hidden fast-2");
}

static void template_error_does_not_reveal_the_content(void **state)
{
    struct fixture *f = *state;

    f->driver = "golang";
    f->data[1] = "private {{secret \"nosuch\"}}";
    get(f);
    assert_int_equal(f->err.code, SW_E_INVALID);
    assert_string_equal(f->err.msg, "config 'app.conf': no value for \"secret \"nosuch\"\"");
}

static void get_with_env(struct fixture *f, const char *first, const char *second)
{
    f->env[0] = (char *)(uintptr_t)first;
    f->env[1] = (char *)(uintptr_t)second;
    f->container.n_env = 2;
    get(f);
}

static void variable_gets_the_secret_without_its_line_end(void **state)
{
    struct fixture *f = *state;
    const struct container_file *files;
    size_t n;

    f->data[0] = "a@{{b\r\n";
    get_with_env(f, "A={{secret \"db\"}}",
                 "URL=x://:{{secret \"db.1\" | urlquery}}@h{{.Task.Slot}}");
    files = contents_files(f->c, &n);
    assert_int_equal(n, 4);
    is(&files[0], "/run/secrets/db", "a@{{b\r\n");
    is(&files[2], "A", "a@{{b");
    is(&files[3], "URL", "x://:a%40%7B%7Bb@h2");
}

static void later_entry_overrides_a_variable_with_a_secret(void **state)
{
    struct fixture *f = *state;
    size_t n;

    get_with_env(f, "A={{secret \"db\"}}", "A={{\"secret\"}}");
    (void)contents_files(f->c, &n);
    assert_int_equal(f->err.code, 0);
    assert_int_equal(n, 2);
}

static void error_in_a_variable_does_not_reveal_the_secret(void **state)
{
    struct fixture *f = *state;

    get_with_env(f, "A={{secret \"db\"}}", "B={{secret (secret \"db\")}}");
    assert_string_equal(f->err.msg, "template in the value of B: no value for \"secret \"...\"\"");
}

static void content_cannot_read_a_variable_with_a_secret(void **state)
{
    struct fixture *f = *state;

    f->driver = "golang";
    get_with_env(f, "A=1", "MODE={{secret \"db\"}}");
    assert_non_null(strstr(f->err.msg, "config 'app.conf': \"env\" cannot read a variable"));
}

static void fetch_is_retried_while_no_manager_is_reachable(void **state)
{
    struct fixture *f = *state;

    f->away = 1;
    get(f);
    assert_int_equal(f->err.code, 0);
    assert_int_equal(f->asked, 2);
}

static void refusal_becomes_the_error_of_the_task(void **state)
{
    struct fixture *f = *state;

    f->refusal = SW_E_NOT_FOUND;
    get(f);
    assert_int_equal(f->err.code, SW_E_NOT_FOUND);
    assert_string_equal(f->err.msg, "secret 'db.1': no");
}

static void file_owner_that_is_not_a_number_is_refused(void **state)
{
    struct fixture *f = *state;

    f->files[1].uid = (char *)(uintptr_t) "www";
    assert_int_equal(begin(f), SW_E_INVALID);
    assert_string_equal(f->err.msg, "config 'app.conf': invalid UID \"www\": must be a number");
}

static void fetch_can_be_cancelled_while_a_request_is_pending(void **state)
{
    struct fixture *f = *state;

    f->slow = true;
    assert_int_equal(begin(f), 0);
    while (f->asked == 0)
        (void)uv_run(&f->loop, UV_RUN_ONCE);
    contents_free(f->c);
    f->c = NULL;
    (void)uv_timer_start(&f->reply, on_reply, 0, 0);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT); /* the answer arrives, and done() is not called */
    assert_false(f->done);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(each_item_is_fetched_once_and_becomes_a_file),
        T(templates_are_expanded_only_with_a_template_driver),
        T(template_error_does_not_reveal_the_content),
        T(variable_gets_the_secret_without_its_line_end),
        T(later_entry_overrides_a_variable_with_a_secret),
        T(error_in_a_variable_does_not_reveal_the_secret),
        T(content_cannot_read_a_variable_with_a_secret),
        T(fetch_is_retried_while_no_manager_is_reachable),
        T(refusal_becomes_the_error_of_the_task),
        T(file_owner_that_is_not_a_number_is_refused),
        T(fetch_can_be_cancelled_while_a_request_is_pending),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
