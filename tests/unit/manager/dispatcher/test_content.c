/* SPDX-License-Identifier: Apache-2.0
 * Only the node of a task that uses a secret gets its content, and only while the task should
 * run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/content.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/expected.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

struct fixture {
    struct model m;
    uint64_t node[2];
    uint64_t key; /* of the secret */
    uint64_t config;
    uint64_t service, task; /* uses both */
    uint64_t user, other;   /* the task's node, and the other node */
};

static uint64_t make_data(struct model *m, enum view_kind kind, const char *name, const char *data)
{
    Swarm__V1__Annotations *a = pb_new(&swarm__v1__annotations__descriptor);

    assert_int_equal(pb_set_string(&a->name, name), 0);
    if (kind == VIEW_SECRET) {
        Swarm__V1__Secret *s = pb_new(&swarm__v1__secret__descriptor);

        s->spec = pb_new(&swarm__v1__secret_spec__descriptor);
        s->spec->annotations = a;
        assert_int_equal(pb_set_bytes(&s->spec->data, data, strlen(data)), 0);
        return model_create(m, kind, s);
    }
    Swarm__V1__Config *c = pb_new(&swarm__v1__config__descriptor);

    c->spec = pb_new(&swarm__v1__config_spec__descriptor);
    c->spec->annotations = a;
    assert_int_equal(pb_set_bytes(&c->spec->data, data, strlen(data)), 0);
    assert_int_equal(pb_set_string(&c->spec->templating, "golang"), 0);
    return model_create(m, kind, c);
}

static int setup(void **state)
{
    static struct fixture f;
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__SecretReference *secret = pb_new(&swarm__v1__secret_reference__descriptor);
    Swarm__V1__ConfigReference *config = pb_new(&swarm__v1__config_reference__descriptor);

    memset(&f, 0, sizeof(f));
    model_init(&f.m, 3);
    f.node[0] = model_node(&f.m, "n0", 4 * CPU, 8 * GIB);
    f.node[1] = model_node(&f.m, "n1", 4 * CPU, 8 * GIB);
    secret->key = f.key = make_data(&f.m, VIEW_SECRET, "key", "hidden");
    config->key = f.config = make_data(&f.m, VIEW_CONFIG, "app", "shown");
    assert_int_equal(pb_add(&c->n_secrets, &c->secrets, secret), 0);
    assert_int_equal(pb_add(&c->n_configs, &c->configs, config), 0);
    f.service = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    f.task = model_in_slot(&f.m, f.service, 1);
    f.user = model_task(&f.m, f.task)->node;
    f.other = f.user == f.node[0] ? f.node[1] : f.node[0];
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    model_fini(&((struct fixture *)*state)->m);
    return 0;
}

/* Return: the result of content_for(). If @want is not NULL, the content must equal it. */
static int ask(struct fixture *f, uint64_t node, uint64_t key, bool config, const char *want)
{
    Swarm__V1__ContentRequest req = SWARM__V1__CONTENT_REQUEST__INIT;
    Swarm__V1__ContentReply *reply = NULL;
    struct sw_err err;
    int r;

    req.task = f->task;
    req.key = key;
    req.config = config;
    r = content_for(f->m.view, node, &req, &reply, &err);
    if (r == 0 && want != NULL) {
        assert_int_equal(reply->data.len, strlen(want));
        assert_memory_equal(reply->data.data, want, strlen(want));
        assert_string_equal(reply->templating, config ? "golang" : "");
    }
    assert_true((r == 0) == (reply != NULL));
    content_free(reply);
    return r;
}

static void node_of_a_using_task_gets_the_content(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(ask(f, f->user, f->key, false, "hidden"), 0);
    assert_int_equal(ask(f, f->user, f->config, true, "shown"), 0);
}

static void node_without_a_using_task_is_refused(void **state)
{
    struct fixture *f = *state;
    uint64_t spare = make_data(&f->m, VIEW_SECRET, "spare", "of nobody");

    assert_int_equal(ask(f, f->other, f->key, false, NULL), SW_E_PERMISSION);
    assert_int_equal(ask(f, f->other, f->config, true, NULL), SW_E_PERMISSION);
    assert_int_equal(ask(f, 0, f->key, false, NULL), SW_E_PERMISSION);
    assert_int_equal(ask(f, f->user, spare, false, NULL), SW_E_PERMISSION);
    assert_int_equal(ask(f, f->user, f->key, true, NULL), SW_E_PERMISSION);
}

static void content_is_refused_once_the_task_should_stop(void **state)
{
    struct fixture *f = *state;

    model_scale(&f->m, f->service, 0);
    model_settle(&f->m);
    assert_int_equal(ask(f, f->user, f->key, false, NULL), SW_E_PERMISSION);
}

/* Nodes store assignments on disk, and the content may be large or secret. */
static void assignment_does_not_carry_the_content(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__AssignedTask *a = expected_task(view_task(f->m.view, f->task));
    struct sw_buf b = SW_BUF_INIT;

    assert_int_equal(pb_pack(a, &b), 0);
    assert_null(memmem(b.data, b.len, "hidden", 6));
    assert_null(memmem(b.data, b.len, "shown", 5));
    sw_buf_fini(&b);
    pb_free(a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(node_of_a_using_task_gets_the_content),
        T(node_without_a_using_task_is_refused),
        T(content_is_refused_once_the_task_should_stop),
        T(assignment_does_not_carry_the_content),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
