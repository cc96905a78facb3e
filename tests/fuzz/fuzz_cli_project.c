// uses: cli_composefile cli_stackfile
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the loading and printing of compose files and their conversion to API requests. The input
 * is split at three zero bytes: the first part is the file /a, and the second is the content of any
 * other file. */
#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/composefile/request.h"
#include "cli/stackfile/adapt.h"
#include "cli/stackfile/dependencies.h"

struct texts {
    const uint8_t *p[2];
    size_t n[2];
};

static const char *lookup(void *arg, const char *name)
{
    (void)arg;
    return name[0] == 'A' ? "value" : NULL;
}

static int read_file(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    const struct texts *t = arg;
    bool other = strcmp(path, "/a") != 0;

    if (t->n[other] == 0 || text_suffix(path, ".env"))
        return sw_err_set(err, -ENOENT, "no such file");
    sw_buf_add(out, t->p[other], t->n[other]);
    return 0;
}

static void convert_to_stack(const struct project_options *o)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(compose_fini) struct compose c = { 0 };
    json_auto_t *wanted = NULL;
    struct sw_err err;

    if (project_load_tree(o, &paths, &c.root, &err) < 0 ||
        adapt_project(&c, o->dir, o->world, &err) < 0 ||
        compose_convert(&c, "p", o->world, &wanted, &err) < 0)
        return;
    compose_dependencies(&c, "p", o->world, wanted);
    json_decref(adapt_relative_mounts(&c, "p", o->dir));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *cut = size > 0 ? memmem(data, size, "\0\0\0", 3) : NULL;
    size_t n = cut != NULL ? (size_t)(cut - data) : size;
    struct texts t = { { data, cut != NULL ? cut + 3 : NULL },
                       { n, cut != NULL ? size - n - 3 : 0 } };
    const struct compose_world world = { lookup, read_file, NULL, NULL, &t, NULL };
    const struct request_names names = { .container = "c", .service = "s" };
    struct project_options o = { .name = "", .dir = "/p", .world = &world };
    json_auto_t *model = NULL;
    json_auto_t *dormant = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err err;
    const char *name;
    json_t *service;

    js_setup();
    strv_add(&o.files, "/a");
    if (cut != NULL && size % 2 == 0)
        strv_add(&o.files, "/b");
    if (project_load(&o, &model, &dormant, &err) == 0)
        project_yaml(model, &text);
    json_object_foreach(js_get(model, "services"), name, service)
    {
        json_auto_t *body = NULL;

        (void)request_container(model, service, &names, &body, &err);
    }
    convert_to_stack(&o);
    strv_fini(&o.files);
    return 0;
}
