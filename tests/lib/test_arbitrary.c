/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/test_arbitrary.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/parse.h"
#include "proto/pb.h"

#define ITEMS_MAX 3

static char seed_line[48];
static volatile size_t seed_line_len;

static void print_seed(int number)
{
    (void)number;
    (void)!write(STDERR_FILENO, seed_line, seed_line_len);
}

void arbitrary_seeds(uint64_t n, void (*run)(uint64_t seed))
{
    const uint64_t only = sw_uint_or(getenv("ARBITRARY_SEED"), 0);
    const uint64_t last = only != 0 ? only : n * sw_uint_or(getenv("ARBITRARY_FACTOR"), 1);
    void (*previous)(int) = signal(SIGABRT, print_seed);

    for (uint64_t seed = only != 0 ? only : 1; seed <= last; seed++) {
        seed_line_len = (size_t)snprintf(seed_line, sizeof(seed_line), "ARBITRARY_SEED=%llu\n",
                                         (unsigned long long)seed);
        run(seed);
    }
    (void)signal(SIGABRT, previous);
}

/* The generator is SplitMix64. */
uint64_t arbitrary_below(struct arbitrary *a, uint64_t n)
{
    uint64_t z = a->state += 0x9e3779b97f4a7c15u;

    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
    z = (z ^ z >> 27) * 0x94d049bb133111ebu;
    return (z ^ z >> 31) % n;
}

bool arbitrary_one_in(struct arbitrary *a, uint64_t n)
{
    return arbitrary_below(a, n) == 0;
}

uint64_t arbitrary_number(struct arbitrary *a)
{
    return a->numbers[arbitrary_below(a, a->n_numbers)];
}

static int arbitrary_enum(struct arbitrary *a, const ProtobufCEnumDescriptor *desc)
{
    if (arbitrary_one_in(a, 50))
        return arbitrary_one_in(a, 2) ? -1 : desc->values[desc->n_values - 1].value + 1;
    return desc->values[arbitrary_below(a, desc->n_values)].value;
}

/* Return: the size of the value, which is stored at @out; 0 for a type that stays empty. */
static size_t make_value(struct arbitrary *a, const ProtobufCFieldDescriptor *f, void *out)
{
    const ProtobufCType type = f->type;

    if (type == PROTOBUF_C_TYPE_BYTES || type == PROTOBUF_C_TYPE_FLOAT ||
        type == PROTOBUF_C_TYPE_DOUBLE)
        return 0;
    if (type == PROTOBUF_C_TYPE_MESSAGE || type == PROTOBUF_C_TYPE_STRING) {
        *(void **)out = type == PROTOBUF_C_TYPE_MESSAGE
                            ? arbitrary_message(a, f->descriptor)
                            : sw_strdup(a->strings[arbitrary_below(a, a->n_strings)]);
        return sizeof(void *);
    }
    if (type == PROTOBUF_C_TYPE_INT64 || type == PROTOBUF_C_TYPE_SINT64 ||
        type == PROTOBUF_C_TYPE_SFIXED64 || type == PROTOBUF_C_TYPE_UINT64 ||
        type == PROTOBUF_C_TYPE_FIXED64) {
        *(uint64_t *)out = arbitrary_number(a);
        return sizeof(uint64_t);
    }
    if (type == PROTOBUF_C_TYPE_ENUM)
        *(int *)out = arbitrary_enum(a, f->descriptor);
    else
        *(uint32_t *)out = type == PROTOBUF_C_TYPE_BOOL ? arbitrary_below(a, 3) != 0
                                                        : (uint32_t)arbitrary_number(a);
    return sizeof(uint32_t);
}

void *arbitrary_message(struct arbitrary *a, const ProtobufCMessageDescriptor *desc)
{
    char *msg = pb_new(desc);

    for (const ProtobufCFieldDescriptor *f = desc->fields; f < desc->fields + desc->n_fields; f++) {
        size_t *n = (void *)(msg + f->quantifier_offset);
        char **items = (void *)(msg + f->offset);
        size_t size = 0;

        if (f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF || arbitrary_one_in(a, 4))
            continue;
        if (f->label != PROTOBUF_C_LABEL_REPEATED) {
            (void)make_value(a, f, msg + f->offset);
            continue;
        }
        if (f->type == PROTOBUF_C_TYPE_BYTES)
            continue;
        *n = 1 + arbitrary_below(a, ITEMS_MAX);
        *items = sw_calloc(*n, sizeof(uint64_t));
        for (size_t i = 0; i < *n; i++)
            size = make_value(a, f, *items + i * size);
    }
    return msg;
}
