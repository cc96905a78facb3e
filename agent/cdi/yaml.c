/* SPDX-License-Identifier: Apache-2.0
 * yaml.c - converts a YAML document to JSON values. It reads the parser's events and not its
 * document tree, so that the depth is limited before anything recurses. */
#include <libfyaml.h>
#include <string.h>

#include "agent/cdi/priv.h"
#include "common/base/alloc.h"
#include "common/base/text.h"

#define DEPTH_MAX 16

struct builder {
    json_t *root;
    json_t *open[DEPTH_MAX]; /* the mappings and sequences that have not ended; borrowed */
    size_t depth;
    json_t *key; /* of the mapping entry whose value comes next, or NULL */
};

static void discard_message(struct fy_diag *diag, void *user, const char *text, size_t len)
{
    (void)diag;
    (void)user;
    (void)text;
    (void)len;
}

/* Return: NULL if the text is not UTF-8. */
static json_t *scalar(struct fy_token *token)
{
    size_t len = 0;
    const char *text = token != NULL ? fy_token_get_text(token, &len) : NULL;

    if (token == NULL ||
        (fy_token_scalar_style(token) == FYSS_PLAIN &&
         (len == 0 || (len == 1 && *text == '~') || (len == 4 && memcmp(text, "null", 4) == 0))))
        return json_null();
    return json_stringn(len > 0 ? text : "", len);
}

/* @value: owned. */
static int add(struct builder *b, json_t *value, struct sw_err *err)
{
    json_t *parent = b->depth > 0 ? b->open[b->depth - 1] : NULL;

    if (value == NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid YAML value");
    if (parent == NULL) {
        b->root = value;
    } else if (json_is_array(parent)) {
        (void)json_array_append_new(parent, value);
    } else if (b->key == NULL) {
        b->key = value;
        if (!json_is_string(value))
            return sw_err_set(err, SW_E_INVALID, "a YAML key is not a string");
    } else {
        (void)json_object_set_new(parent, json_string_value(b->key), value);
        json_decref(sw_steal(b->key));
    }
    return 0;
}

static int begin(struct builder *b, json_t *collection, struct sw_err *err)
{
    if (add(b, collection, err) < 0)
        return err->code;
    if (b->depth == DEPTH_MAX)
        return sw_err_set(err, SW_E_INVALID, "YAML is nested more than %d levels", DEPTH_MAX);
    b->open[b->depth++] = collection;
    return 0;
}

static int on_event(struct builder *b, struct fy_event *e, struct sw_err *err)
{
    if (e->type == FYET_ALIAS)
        return sw_err_set(err, SW_E_INVALID, "YAML aliases are not supported");
    if (e->type == FYET_SCALAR)
        return add(b, scalar(e->scalar.value), err);
    if (e->type == FYET_MAPPING_START || e->type == FYET_SEQUENCE_START)
        return begin(b, e->type == FYET_MAPPING_START ? json_object() : json_array(), err);
    if ((e->type == FYET_MAPPING_END || e->type == FYET_SEQUENCE_END) && b->depth > 0)
        b->depth--;
    return 0;
}

static int parse(struct fy_parser *parser, struct builder *b, struct sw_err *err)
{
    int r = 0;

    while (r == 0 && (b->root == NULL || b->depth > 0)) {
        struct fy_event *e = fy_parser_parse(parser);

        if (e == NULL)
            return sw_err_set(err, SW_E_INVALID, "invalid YAML");
        r = on_event(b, e, err);
        fy_parser_event_free(parser, e);
    }
    return r;
}

/* libfyaml 0.7 loops forever on a directive that contains invalid bytes. */
static int check_text(const char *text, struct sw_err *err)
{
    if (!sw_text_is_utf8(text))
        return sw_err_set(err, SW_E_INVALID, "the file is not UTF-8");
    for (const unsigned char *c = (const unsigned char *)text; *c != '\0'; c++)
        if (*c < ' ' && *c != '\t' && *c != '\n' && *c != '\r')
            return sw_err_set(err, SW_E_INVALID, "the file contains a control character");
    return 0;
}

int cdi_yaml_load(json_t **out, const char *text, size_t len, struct sw_err *err)
{
    /* libfyaml 0.7 needs a final line break */
    SW_CLEANUP(sw_free_ptr) char *whole = sw_asprintf("%.*s\n", (int)len, text);
    struct fy_parse_cfg cfg = { .flags = FYPCF_QUIET };
    struct fy_parser *parser;
    struct fy_diag_cfg diag;
    struct builder b = { 0 };
    int r;

    if (check_text(whole, err) < 0)
        return err->code;
    fy_diag_cfg_default(&diag);
    diag.fp = NULL;
    diag.output_fn = discard_message;
    cfg.diag = sw_allocated(fy_diag_create(&diag));
    parser = sw_allocated(fy_parser_create(&cfg));
    if (fy_parser_set_string(parser, whole, strlen(whole)) != 0)
        sw_out_of_memory();
    r = parse(parser, &b, err);
    fy_parser_destroy(parser);
    fy_diag_destroy(cfg.diag);
    json_decref(b.key);
    if (r == 0)
        *out = b.root;
    else
        json_decref(b.root);
    return r;
}
