/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/filter/pattern.h"

#include <string.h>

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "common/base/map.h"

/* PCRE2's match limit starts again at each position of each text, so a callout before each item of
 * the expression counts the steps of the whole request. A step takes about 20 ns. */
#define STEPS_MAX        4000000
#define STEPS_MATCH      3      /* to start a match */
#define STEPS_COMPILE    200    /* and one for each byte of the result, which bounds the memory */
#define STEPS_WIDE_RANGE 300000 /* see compile_steps() */
#define DEPTH_MAX        10000
#define HEAP_MAX_KIB     2048

/* As in Go, "." is a character of UTF-8 other than LF, "$" does not match before a final LF, and
 * there are no back references. */
#define OPTIONS                                                                                    \
    (PCRE2_UTF | PCRE2_MATCH_INVALID_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_ALT_CIRCUMFLEX |           \
     PCRE2_NO_AUTO_CAPTURE | PCRE2_NEVER_BACKSLASH_C | PCRE2_AUTO_CALLOUT)

struct compiled {
    pcre2_code *code; /* NULL if it is malformed */
    size_t bytes;     /* of the code */
    char expr[];
};

struct sw_patterns {
    struct sw_map compiled; /* expression -> struct compiled, owned */
    pcre2_match_context *limits;
    pcre2_match_data *data;
    size_t steps;
    size_t code_bytes; /* of the expression that is being matched */
    struct sw_err err;
};

static bool take_steps(struct sw_patterns *p, size_t n)
{
    p->steps += n;
    return p->steps <= STEPS_MAX;
}

/* An item such as "[a-z]*" may read the whole text, and leaving the nested copies that "(a){0,999}"
 * compiles to calls nothing. The divisors are measured. */
static int on_item(pcre2_callout_block *at, void *arg)
{
    struct sw_patterns *p = arg;
    const size_t n = 1 + at->subject_length * at->next_item_length / 96 + p->code_bytes / 256;

    return take_steps(p, n) ? 0 : PCRE2_ERROR_MATCHLIMIT;
}

struct sw_patterns *sw_patterns_new(void)
{
    struct sw_patterns *p = sw_calloc(1, sizeof(*p));

    sw_map_init(&p->compiled);
    p->data = sw_allocated(pcre2_match_data_create(1, NULL));
    p->limits = sw_allocated(pcre2_match_context_create(NULL));
    pcre2_set_match_limit(p->limits, STEPS_MAX);
    pcre2_set_depth_limit(p->limits, DEPTH_MAX);
    pcre2_set_heap_limit(p->limits, HEAP_MAX_KIB);
    pcre2_set_callout(p->limits, on_item, p);
    return p;
}

void sw_patterns_free(struct sw_patterns *p)
{
    struct compiled *c;
    size_t it = 0;

    if (p == NULL)
        return;
    while ((c = sw_map_next(&p->compiled, &it)) != NULL) {
        pcre2_code_free(c->code);
        sw_free(c);
    }
    sw_map_fini(&p->compiled);
    pcre2_match_context_free(p->limits);
    pcre2_match_data_free(p->data);
    sw_free(p);
}

static void fail(struct sw_patterns *p, const char *expr, int code)
{
    PCRE2_UCHAR cause[128];

    (void)pcre2_get_error_message(code, cause, sizeof(cause));
    sw_err_set(&p->err, SW_E_INVALID, "regular expression '%s': %s", expr, (const char *)cause);
}

/* After "(?i)", the compiler looks up each character of a range: 6 ms for all of Unicode. */
static size_t compile_steps(const char *expr)
{
    size_t ranges = 0;
    bool wide = false;

    for (const char *s = expr; *s != '\0'; s++) {
        ranges += *s == '-';
        wide = wide || (*s & 0x80) != 0 || (*s == '\\' && s[1] != '\0' && s[2] == '{');
    }
    return STEPS_COMPILE + (wide && strstr(expr, "(?") != NULL ? ranges * STEPS_WIDE_RANGE : 0);
}

/* Go refuses these too. It may accept what has another error, so an empty result could be wrong. */
static bool is_malformed(const char *expr, int code)
{
    return code == PCRE2_ERROR_END_BACKSLASH || code == PCRE2_ERROR_MISSING_SQUARE_BRACKET ||
           code == PCRE2_ERROR_CLASS_RANGE_ORDER || code == PCRE2_ERROR_BAD_SUBPATTERN_REFERENCE ||
           code == PCRE2_ERROR_MISSING_CLOSING_PARENTHESIS ||
           code == PCRE2_ERROR_UNMATCHED_CLOSING_PARENTHESIS ||
           (code == PCRE2_ERROR_QUANTIFIER_INVALID && strspn(expr, "*+?") > 0);
}

/* Return: NULL only after an error. */
static const struct compiled *compile(struct sw_patterns *p, const char *expr)
{
    struct compiled *c = sw_strmap_get(&p->compiled, expr);
    const size_t len = strlen(expr);
    int code = PCRE2_ERROR_MATCHLIMIT;
    size_t offset;

    if (c != NULL)
        return c;
    if (len > SW_PATTERN_MAX) {
        sw_err_set(&p->err, SW_E_INVALID, "a regular expression has more than %d bytes",
                   SW_PATTERN_MAX);
        return NULL;
    }
    c = sw_calloc(1, sizeof(*c) + len + 1);
    memcpy(c->expr, expr, len);
    sw_strmap_set(&p->compiled, c->expr, c);
    if (take_steps(p, compile_steps(expr)))
        c->code = pcre2_compile((PCRE2_SPTR)expr, len, OPTIONS, &code, &offset, NULL);
    if (c->code == NULL && !is_malformed(expr, code))
        fail(p, expr, code);
    (void)pcre2_pattern_info(c->code, PCRE2_INFO_SIZE, &c->bytes);
    p->steps += c->bytes;
    return c;
}

bool sw_patterns_match(struct sw_patterns *p, const char *expr, const char *text)
{
    const struct compiled *c = p->err.code == 0 ? compile(p, expr) : NULL;
    const size_t len = strlen(text);
    int r = PCRE2_ERROR_NOMATCH;

    if (c == NULL || p->err.code < 0)
        return false;
    p->code_bytes = c->bytes;
    if (!take_steps(p, STEPS_MATCH + (strlen(expr) + len) / 32))
        r = PCRE2_ERROR_MATCHLIMIT;
    else if (c->code != NULL)
        r = pcre2_match(c->code, (PCRE2_SPTR)text, len, 0, 0, p->data, p->limits);
    if (r < 0 && r != PCRE2_ERROR_NOMATCH)
        fail(p, expr, r);
    return r >= 0;
}

int sw_patterns_check(const struct sw_patterns *p, struct sw_err *err)
{
    if (p->err.code < 0)
        *err = p->err;
    return p->err.code;
}
