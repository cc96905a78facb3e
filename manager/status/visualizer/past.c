/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/past.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/err.h"
#include "common/base/parse.h"

/* thinning frees memory down to this, so that it runs rarely */
#define BYTES_LOW   (PAST_BYTES_MAX / 4 * 3)
#define HEAP_HEADER 16

struct version {
    struct sw_list link;
    const char *field;
    int64_t from_ms;
    int64_t to_ms;
    char json[];
};

static size_t cost(const struct version *k)
{
    return HEAP_HEADER + sizeof(*k) + strlen(k->json) + 1;
}

static void drop(struct past *p, struct version *k)
{
    p->bytes -= cost(k);
    sw_list_del(&k->link);
    sw_free(k);
}

void past_init(struct past *p, int64_t now_ms)
{
    *p = (struct past){ .begin_ms = now_ms };
    sw_list_init(&p->versions);
}

void past_fini(struct past *p)
{
    sw_list_each_safe(l, &p->versions) drop(p, sw_list_entry(l, struct version, link));
}

/* Return: the distance between recorded moments around @at_ms. */
static int64_t step_ms(const struct past *p, int64_t at_ms)
{
    unsigned level = PAST_LEVELS - 1;

    while (level > 0 && at_ms >= p->thinned_ms[level])
        level--;
    return (int64_t)1000 << level;
}

static int64_t round_down(const struct past *p, int64_t at_ms)
{
    return at_ms - at_ms % step_ms(p, at_ms);
}

int64_t past_moment(const struct past *p, int64_t at_ms)
{
    int64_t moment = round_down(p, SW_MAX(at_ms, p->begin_ms));

    return moment >= p->begin_ms ? moment : moment + step_ms(p, moment);
}

bool past_wants(const struct past *p, int64_t from_ms, int64_t to_ms)
{
    return round_down(p, to_ms - 1) >= SW_MAX(from_ms, p->begin_ms);
}

static void drop_unwanted(struct past *p)
{
    sw_list_each_safe(l, &p->versions)
    {
        struct version *k = sw_list_entry(l, struct version, link);

        if (!past_wants(p, k->from_ms, k->to_ms))
            drop(p, k);
    }
}

static void make_room(struct past *p, int64_t now_ms)
{
    for (unsigned level = 1; level < PAST_LEVELS && p->bytes > BYTES_LOW; level++) {
        int64_t until_ms = now_ms - now_ms % ((int64_t)1000 << level);

        p->thinned_ms[level] = SW_MAX(p->thinned_ms[level], until_ms);
        drop_unwanted(p);
    }
    sw_list_each_safe(l, &p->versions)
    {
        struct version *k = sw_list_entry(l, struct version, link);

        if (p->bytes <= BYTES_LOW)
            return;
        p->begin_ms = SW_MAX(p->begin_ms, k->to_ms);
        drop(p, k);
    }
}

void past_restart(struct past *p, int64_t to_ms)
{
    p->begin_ms = SW_MAX(p->begin_ms, to_ms);
}

static void add(struct past *p, const struct version *head, const char *json, size_t len)
{
    struct version *k = sw_malloc(sizeof(*k) + len + 1);

    *k = *head;
    memcpy(k->json, json, len);
    k->json[len] = '\0';
    sw_list_push_back(&p->versions, &k->link);
    p->bytes += cost(k);
}

void past_keep(struct past *p, const char *field, const json_t *version, int64_t from_ms,
               int64_t to_ms)
{
    const struct version head = { .field = field, .from_ms = from_ms, .to_ms = to_ms };
    char *json;

    if (!past_wants(p, from_ms, to_ms))
        return;
    json = json_dumps(version, JSON_COMPACT | JSON_ENCODE_ANY);
    if (json != NULL)
        add(p, &head, json, strlen(json));
    else
        past_restart(p, to_ms);
    free(json); /* jansson's allocator */
    if (p->bytes > PAST_BYTES_MAX)
        make_room(p, to_ms);
}

void past_expire(struct past *p, int64_t now_ms)
{
    if (p->begin_ms > now_ms + PAST_MS) { /* the clock was set back */
        past_fini(p);
        past_init(p, now_ms);
    }
    p->begin_ms = SW_MAX(p->begin_ms, round_down(p, now_ms - PAST_MS));
    drop_unwanted(p);
}

void past_fill(const struct past *p, int64_t moment_ms, json_t *state)
{
    sw_list_each(l, &p->versions)
    {
        const struct version *k = sw_list_entry(l, struct version, link);
        json_t *list;
        json_t *version;

        if (moment_ms < k->from_ms || moment_ms >= k->to_ms)
            continue;
        list = json_object_get(state, k->field);
        if (list == NULL)
            continue;
        version = json_loads(k->json, JSON_DECODE_ANY, NULL);
        if (json_is_array(list))
            (void)json_array_append_new(list, version);
        else
            (void)json_object_set_new(state, k->field, version);
    }
}

void past_write(const struct past *p, int64_t moment_ms, const char *field, struct sw_buf *out,
                size_t *n)
{
    sw_list_each(l, &p->versions)
    {
        const struct version *k = sw_list_entry(l, struct version, link);

        if (moment_ms < k->from_ms || moment_ms >= k->to_ms || strcmp(k->field, field) != 0)
            continue;
        if ((*n)++ > 0)
            sw_buf_putc(out, ',');
        sw_buf_puts(out, k->json);
    }
}

/* ---- across restarts ------------------------------------------------------------------------- */

bool past_is_time(int64_t ms)
{
    return ms >= 0 && ms < (int64_t)1 << 52;
}

void past_save(const struct past *p, struct sw_buf *out)
{
    sw_buf_printf(out, "%" PRId64 " ", p->begin_ms);
    for (size_t i = 0; i < PAST_LEVELS; i++)
        sw_buf_printf(out, "%" PRId64 " ", p->thinned_ms[i]);
    sw_buf_putc(out, '\n');
    sw_list_each(l, &p->versions)
    {
        const struct version *k = sw_list_entry(l, struct version, link);

        sw_buf_printf(out, "%s %" PRId64 " %" PRId64 " ", k->field, k->from_ms, k->to_ms);
        sw_buf_puts(out, k->json);
        sw_buf_putc(out, '\n');
    }
}

/* Reads a time and the space after it. */
static bool read_time(const char **at, int64_t *out)
{
    const char *end = *at;

    if (**at < '0' || **at > '9')
        return false;
    if (sw_int_scan(&end, 10, out) < 0 || *end != ' ' || !past_is_time(*out))
        return false;
    *at = end + 1;
    return true;
}

/* Reads a field and the space after it. Return: its name as a static string; NULL if unknown. */
static const char *read_field(const char **at)
{
    static const char *const fields[] = { "nodes", "services", "tasks", "problems", "leader" };

    for (size_t i = 0; i < SW_ARRAY_LEN(fields); i++) {
        size_t len = strlen(fields[i]);

        if (strncmp(*at, fields[i], len) == 0 && (*at)[len] == ' ') {
            *at += len + 1;
            return fields[i];
        }
    }
    return NULL;
}

/* The JSON is checked, because past_write() copies it into responses. */
static int restore_version(struct past *p, const char **at)
{
    struct version head = { .field = read_field(at) };
    json_auto_t *value = NULL;
    size_t len;

    if (head.field == NULL || !read_time(at, &head.from_ms) || !read_time(at, &head.to_ms))
        return SW_E_CORRUPT;
    len = strcspn(*at, "\r\n");
    value = json_loadb(*at, len, JSON_DECODE_ANY, NULL);
    if ((*at)[len] != '\n' ||
        !(strcmp(head.field, "leader") == 0 ? json_is_string(value) : json_is_object(value)))
        return SW_E_CORRUPT;
    add(p, &head, *at, len);
    *at += len + 1;
    return p->bytes <= PAST_BYTES_MAX ? 0 : SW_E_CORRUPT;
}

int past_restore(struct past *p, const char *text)
{
    bool valid;
    int r = 0;

    past_fini(p);
    valid = read_time(&text, &p->begin_ms);
    for (size_t i = 0; valid && i < PAST_LEVELS; i++)
        valid = read_time(&text, &p->thinned_ms[i]);
    if (!valid || *text++ != '\n')
        return SW_E_CORRUPT;
    while (r == 0 && *text != '\0')
        r = restore_version(p, &text);
    return r;
}
