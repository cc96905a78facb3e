/* SPDX-License-Identifier: Apache-2.0
 * parse.h - the parsers for integers and booleans in text. Pure; any thread.
 *
 * An integer has the syntax of strtoll(3): optional white space, an optional sign, and digits.
 * Unlike in libc, missing digits, an overflow and a negative value for an unsigned result are
 * errors. Outputs are untouched on failure, errno is always preserved, and NULL is invalid text. */
#ifndef SWARM_COMMON_BASE_PARSE_H
#define SWARM_COMMON_BASE_PARSE_H

#include <stdbool.h>
#include <stdint.h>

/** sw_int_parse(), sw_uint_parse() - convert all of @s, a decimal integer.
 * Return: 0; -EINVAL if it is not one; -ERANGE if it is below @min or above @max. */
[[nodiscard]] int sw_int_parse(const char *s, int64_t min, int64_t max, int64_t *out);
[[nodiscard]] int sw_uint_parse(const char *s, uint64_t max, uint64_t *out);

/** sw_int_scan(), sw_uint_scan() - convert the integer at *@at and advance *@at past it. @base is 2
 * to 36, or 0 for the prefixes of C.
 * Return: 0; -EINVAL if there are no digits; -ERANGE if the value does not fit. */
[[nodiscard]] int sw_int_scan(const char **at, int base, int64_t *out);
[[nodiscard]] int sw_uint_scan(const char **at, int base, uint64_t *out);

/** sw_int_or(), sw_uint_or() - the decimal integer at the start of @s, or @fallback if there is none
 * that fits. For text that was validated, or that the kernel or one of our programs wrote. */
int64_t sw_int_or(const char *s, int64_t fallback);
uint64_t sw_uint_or(const char *s, uint64_t fallback);

/* The formats that we read disagree on how a boolean is written. */
enum sw_bool_syntax {
    SW_BOOL_GO,    /* strconv.ParseBool: 1, t, T, true, True, TRUE, and likewise for false */
    SW_BOOL_WORDS, /* true and false, in any case */
    SW_BOOL_ANY,   /* 1, t, true, y, yes, on, and their opposites, in any case */
};

/** sw_bool_parse() - convert all of @s. Return: 0; -EINVAL. */
[[nodiscard]] int sw_bool_parse(const char *s, enum sw_bool_syntax syntax, bool *out);
/** sw_bool_or() - the value of @s, or @fallback if it is not a boolean. */
bool sw_bool_or(const char *s, enum sw_bool_syntax syntax, bool fallback);

#endif
