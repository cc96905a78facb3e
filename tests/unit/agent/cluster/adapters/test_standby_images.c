/* SPDX-License-Identifier: Apache-2.0
 * The image store and the puller are replaced by the two functions below. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/cluster/adapters/image_source.h"
#include "agent/cluster/adapters/standby_images.h"
#include "agent/image/image.h"
#include "proto/pb.h"

static char pulled[64];
static void (*finish)(void *arg, const struct sw_err *err);
static void *finish_arg;

int image_find(const struct image_store *s, const char *what, const struct image **out,
               struct sw_err *err)
{
    (void)s;
    *out = NULL;
    return strcmp(what, "present") == 0 ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "no such image");
}

void pull_for_task(const struct puller *by, const char *reference, uint64_t task,
                   void (*done)(void *arg, const struct sw_err *err), void *arg)
{
    (void)by;
    assert_int_equal(task, 7);
    strcat(pulled, reference);
    finish = done;
    finish_arg = arg;
}

static void missing_images_are_pulled_one_at_a_time(void **state)
{
    static const char *const references[] = { "present", "a", "b" };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicaOrders *orders = pb_new(&swarm__v1__replica_orders__descriptor);
    const struct puller puller = { 0 };
    struct standby_images *s;
    uv_loop_t loop;

    (void)state;
    orders->images = pb_new(&swarm__v1__standby_images__descriptor);
    for (size_t i = 0; i < 3; i++) {
        Swarm__V1__StandbyImage *image = pb_new(&swarm__v1__standby_image__descriptor);

        pb_set_string(&image->reference, references[i]);
        image->task = 7;
        pb_add(&orders->images->n_images, &orders->images->images, image);
    }
    assert_int_equal(uv_loop_init(&loop), 0);
    s = standby_images_new(&loop, &puller);
    standby_images_assign(s, orders);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_string_equal(pulled, "a");
    standby_images_assign(s, orders);
    finish(finish_arg, &(struct sw_err){ .code = SW_E_UNAVAILABLE });
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_string_equal(pulled, "ab");
    standby_images_free(s);
    finish(finish_arg, &(struct sw_err){ 0 });
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(missing_images_are_pulled_one_at_a_time) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
