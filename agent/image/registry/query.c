/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/query.h"

#include <errno.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "agent/image/registry/helper_setup.h"
#include "common/base/alloc.h"
#include "common/base/json_limit.h"
#include "common/base/macro.h"
#include "common/io/work.h"
#include "common/json/member.h"
#include "common/rules/shown_text.h"

static void ask(void *arg)
{
    struct registry_query *a = arg;
    struct run run;
    int r = helper_client_open(&run, a->program, a->setup, a->cancel_fd, &a->err);

    run.connected = &a->connected;
    if (r == 0 && a->run != NULL)
        r = a->run(a, &run, &a->answer, &a->err);
    else if (r == 0)
        r = helper_client_call(
            &run, &(struct helper_request){ .request = sw_steal(a->request), .file = -1 },
            &a->answer, &a->err);
    helper_client_close(&run);
    if (r == 0)
        a->err.code = 0;
    else
        sw_shown_text(a->err.msg, sizeof(a->err.msg));
}

static void query_free(struct registry_query *a)
{
    json_decref(a->setup);
    json_decref(a->answer);
    sw_free(a->program);
    json_decref(a->request);
    sw_free(a->dir);
    sw_close_ptr(&a->cancel_fd);
    if (a->out_fd > 0)
        (void)close(a->out_fd);
    sw_free(a);
}

static void on_closed(uv_handle_t *h)
{
    query_free(h->data);
}

static void on_ended(void *arg)
{
    struct registry_query *a = arg;

    if (a->late && a->err.code != 0)
        (void)sw_err_set(&a->err, SW_E_DEADLINE, "the registry does not answer");
    if (a->done != NULL)
        a->done(a->arg, a->answer, a->err.code != 0 ? &a->err : NULL);
    uv_close((uv_handle_t *)&a->deadline, on_closed);
}

static void stop(struct registry_query *a)
{
    uint64_t one = 1;

    (void)!write(a->cancel_fd, &one, sizeof(one));
}

static void on_deadline(uv_timer_t *t)
{
    struct registry_query *a = t->data;

    a->late = true;
    stop(a);
}

void registry_ask_cancel(struct registry_query *a)
{
    a->done = NULL;
    stop(a);
}

bool registry_query_is_connected(const struct registry_query *a)
{
    return atomic_load(&a->connected);
}

int registry_query_start(struct registry_query **out, const struct registry_settings *s,
                         struct uv_loop_s *loop, const struct registry_query *query,
                         struct sw_err *err)
{
    struct registry_query *a = sw_memdup(query, sizeof(*a));

    a->program = sw_strdup(s->program);
    a->cancel_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (a->cancel_fd < 0 || a->setup == NULL) {
        (void)(a->cancel_fd < 0 ? sw_err_errno(err, errno, "ask a registry")
                                : sw_err_set(err, SW_E_INVALID, "the request is not valid UTF-8"));
        query_free(a);
        return err->code;
    }
    a->deadline.data = a;
    (void)uv_timer_init(loop, &a->deadline);
    (void)uv_timer_start(&a->deadline, on_deadline, a->deadline_ms, 0);
    sw_work_queue(loop, SW_WORK_MAY_HANG, ask, on_ended, a);
    if (out != NULL)
        *out = a;
    return 0;
}

/* ---- login ----------------------------------------------------------------------------------- */

int registry_login(struct registry_query **out, const struct registry_settings *s,
                   struct uv_loop_s *loop, const char *auth, registry_answer *done, void *arg,
                   struct sw_err *err)
{
    struct registry_query q = { .deadline_ms = REGISTRY_LOGIN_MS, .done = done, .arg = arg };
    json_t *who;
    char host[IMAGE_NAME_MAX + 1];

    if (sw_json_check_size(auth, strlen(auth), "the request", err) < 0)
        return err->code;
    who = json_loads(auth, 0, NULL);
    if (!json_is_object(who)) {
        json_decref(who);
        return sw_err_set(err, SW_E_INVALID, "credentials are expected");
    }
    setup_host(docker_json_text(who, "serveraddress"), host);
    q.request = json_pack("{s:s}", "do", "login");
    q.setup = setup_json(s, host, who);
    return registry_query_start(out, s, loop, &q, err);
}

/* ---- search ---------------------------------------------------------------------------------- */

static int on_found(void *arg, const void *data, size_t n, struct sw_err *err)
{
    json_t *one = json_loadb(data, n > 0 ? n - 1 : 0, 0, NULL);

    (void)err;
    if (json_is_string(json_object_get(one, "name")))
        (void)json_array_append(arg, one);
    json_decref(one);
    return 0;
}

static int search_run(const struct registry_query *a, struct run *run, json_t **answer,
                      struct sw_err *err)
{
    json_t *found = json_array();
    const struct helper_request o = {
        .request = json_incref(a->request), .file = -1, .take = on_found, .arg = found
    };

    *answer = found;
    return helper_client_call(run, &o, NULL, err);
}

int registry_search(struct registry_query **out, const struct registry_settings *s,
                    struct uv_loop_s *loop, const char *host, const char *term, unsigned limit,
                    const char *auth, registry_answer *done, void *arg, struct sw_err *err)
{
    const struct registry_query q = { .run = search_run,
                                      .setup = setup_json(s, host, setup_auth(auth)),
                                      .request = json_pack("{s:s, s:s, s:i}", "do", "search",
                                                           "what", term, "size", (int)limit),
                                      .deadline_ms = REGISTRY_LOGIN_MS,
                                      .done = done,
                                      .arg = arg };

    return registry_query_start(out, s, loop, &q, err);
}
