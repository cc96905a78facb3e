/* SPDX-License-Identifier: Apache-2.0
 * A copy of a message has the same encoding and shares no memory with it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/lib/test_heap.h"

#define ENCODED(type, text)                                                                        \
    {                                                                                              \
        &swarm__v1__##type##__descriptor, text, sizeof(text) - 1                                   \
    }

static const struct {
    const ProtobufCMessageDescriptor *type;
    const char *bytes;
    size_t len;
} messages[] = {
    ENCODED(empty, ""),
    /* unknown fields: a varint and bytes */
    ENCODED(empty, "\x08\x07\x12\x02hi"),
    /* a string, and repeated strings of which one is empty */
    ENCODED(locate_image_reply, "\x0a\x01x\x0a\x00\x0a\x02yz\x1a\x03sha"),
    /* bytes, repeated bytes, a 64-bit number, an enum and a repeated message with a bool */
    ENCODED(join_reply, "\x0a\x02\x00\x01\x12\x01r\x12\x00\x20\x80\x80\x80\x80\x10\x28\x01"
                        "\x3a\x05\x12\x01x\x20\x01"),
    /* a bool and packed numbers */
    ENCODED(assignments, "\x08\x01\x1a\x03\x01\x02\x03"),
    /* the second alternative of a oneof, which holds an empty message */
    ENCODED(node_up, "\x12\x02\x0a\x00"),
};

static void copy_has_the_same_encoding(void **state)
{
    struct test_heap heap;
    struct sw_err err;

    (void)state;
    test_heap_init(&heap);
    for (size_t i = 0; i < SW_ARRAY_LEN(messages); i++) {
        struct sw_buf packed = SW_BUF_INIT;
        void *copy;
        void *msg;

        assert_int_equal(
            pb_unpack(messages[i].type, messages[i].bytes, messages[i].len, &msg, &err), 0);
        copy = pb_clone(msg);
        pb_free(msg);
        assert_int_equal(pb_pack(copy, &packed), 0);
        assert_int_equal(packed.len, messages[i].len);
        assert_memory_equal(packed.data, messages[i].bytes, packed.len);
        sw_buf_fini(&packed);
        pb_free(copy);
        test_heap_check(&heap);
    }
    test_heap_fini(&heap);
}

/* Messages that are built on the stack may have these; a decoded one never does. */
static void null_string_and_null_alternative_become_defaults(void **state)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;
    Swarm__V1__ImageNames names = SWARM__V1__IMAGE_NAMES__INIT;
    Swarm__V1__NodeUp *copy;

    (void)state;
    names.engine = NULL;
    up.names = &names;
    up.what_case = SWARM__V1__NODE_UP__WHAT_STATUS;
    copy = pb_clone(&up);
    assert_string_equal(copy->names->engine, "");
    assert_int_equal(copy->what_case, SWARM__V1__NODE_UP__WHAT__NOT_SET);
    pb_free(copy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copy_has_the_same_encoding),
        cmocka_unit_test(null_string_and_null_alternative_become_defaults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
