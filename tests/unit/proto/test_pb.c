/* SPDX-License-Identifier: Apache-2.0
 * The limit on the memory of a decoded message. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"
#include "swarm/v1/store.pb-c.h"
#include "tests/lib/test_heap.h"

#define SPEC (&swarm__v1__container_spec__descriptor)

static struct test_heap heap;
static struct sw_buf input;
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    test_heap_init(&heap);
    sw_buf_init(&input);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sw_buf_fini(&input);
    test_heap_check(&heap);
    test_heap_fini(&heap);
    return 0;
}

/* Concatenated messages are merged, so this encodes one specification with @n mounts. */
static void add_mounts(Swarm__V1__Mount *mount, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf one = SW_BUF_INIT;
    Swarm__V1__ContainerSpec spec = SWARM__V1__CONTAINER_SPEC__INIT;

    spec.n_mounts = 1;
    spec.mounts = &mount;
    assert_int_equal(pb_pack(&spec, &one), 0);
    for (size_t i = 0; i < n; i++)
        sw_buf_add(&input, one.data, one.len);
}

static void many_empty_messages_are_refused_unless_they_are_stored(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerSpec *spec = NULL;
    Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;

    (void)state;
    add_mounts(&mount, 400000);
    assert_int_equal(pb_unpack(SPEC, input.data, input.len, &spec, &err), SW_E_PROTOCOL);
    assert_non_null(strstr(err.msg, "exceeds the limit of 64 MiB plus 16 times its size"));
    assert_true(heap.peak - heap.bytes <= (64 << 20) + 16 * input.len);

    assert_int_equal(pb_unpack_exact(SPEC, input.data, input.len, &spec, &err), 0);
    assert_int_equal(spec->n_mounts, 400000);
}

static void as_many_short_messages_are_accepted(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerSpec *spec = NULL;
    Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;

    (void)state;
    mount.source = (char[]){ "data" };
    mount.target = (char[]){ "/data" };
    add_mounts(&mount, 400000);
    assert_int_equal(pb_unpack(SPEC, input.data, input.len, &spec, &err), 0);
    assert_int_equal(spec->n_mounts, 400000);
}

static void failed_allocation_is_an_error(void **state)
{
    Swarm__V1__ContainerSpec *spec;

    (void)state;
    test_heap_fail_nth(&heap, 1);
    assert_int_equal(pb_unpack(SPEC, "", 0, &spec, &err), SW_E_PROTOCOL);
    assert_non_null(strstr(err.msg, "out of memory"));
    test_heap_fail_nth(&heap, 1);
    assert_int_equal(pb_unpack_exact(SPEC, "", 0, &spec, &err), -ENOMEM);
}

static void field_number_zero_is_refused_at_any_depth(void **state)
{
    static const uint8_t top[] = { 0x80, 0x00, 0x3a };
    /* changes { node { 0: 58 } } */
    uint8_t nested[] = { 0, 5, 0x5a, 3, 0x80, 0x00, 0x3a };
    const ProtobufCMessageDescriptor *desc = &swarm__v1__transaction__descriptor;
    Swarm__V1__Transaction *txn = NULL;

    (void)state;
    nested[0] =
        (uint8_t)(protobuf_c_message_descriptor_get_field_by_name(desc, "changes")->id << 3 | 2);
    assert_int_equal(pb_unpack(desc, top, sizeof(top), &txn, &err), SW_E_PROTOCOL);
    assert_int_equal(pb_unpack(desc, nested, sizeof(nested), &txn, &err), SW_E_PROTOCOL);
    assert_string_equal(err.msg, "malformed swarm.v1.Transaction: field number 0");
    assert_null(txn);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(many_empty_messages_are_refused_unless_they_are_stored,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(as_many_short_messages_are_accepted, setup, teardown),
        cmocka_unit_test_setup_teardown(failed_allocation_is_an_error, setup, teardown),
        cmocka_unit_test_setup_teardown(field_number_zero_is_refused_at_any_depth, setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
