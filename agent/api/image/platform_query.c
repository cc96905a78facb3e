/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/image/platform_query.h"

#include <stdio.h>

#include "common/json/member.h"

/* "os.version" and "os.features" matter only on Windows. */
static int parse(const char *json, struct platform *out, struct sw_err *err)
{
    json_auto_t *o = json_loads(json, 0, NULL);
    const char *variant = docker_json_text(o, "variant");
    char text[128];

    if (!json_is_object(o))
        return sw_err_set(err, SW_E_INVALID, "failed to parse platform: a JSON object is expected");
    if (*docker_json_text(o, "os") == '\0' || *docker_json_text(o, "architecture") == '\0')
        return sw_err_set(err, SW_E_INVALID, "both OS and Architecture must be provided");
    (void)snprintf(text, sizeof(text), "%s/%s%s%s", docker_json_text(o, "os"),
                   docker_json_text(o, "architecture"), *variant != '\0' ? "/" : "", variant);
    return platform_parse(out, text, err);
}

int platform_query_read(const struct http_request *req, const char *name, unsigned since,
                        struct platform *out, struct sw_err *err)
{
    const char *json = http_query(req, name);

    out->os[0] = '\0';
    if (json == NULL || *json == '\0' || http_api_version(req) < since)
        return 0;
    if (http_query_nth(req, name, 1) != NULL)
        return sw_err_set(err, SW_E_INVALID, "%s: multiple platforms are not supported", name);
    return parse(json, out, err);
}

int platform_query_find(const struct agent_api *a, const char *name, const struct platform *want,
                        const struct image **out, struct sw_err *err)
{
    json_auto_t *config = NULL;
    const struct image *img = NULL;
    const char *variant;
    char wanted[96];
    int r = image_find(a->images, name, &img, err);

    if (r == 0 && want->os[0] != '\0')
        r = image_config_load(a->images, img, &config, err);
    if (r < 0)
        return r;
    variant = docker_json_text(config, "variant");
    if (want->os[0] == '\0' || platform_fit(want, img->os, img->architecture, variant) >= 0) {
        *out = img;
        return 0;
    }
    platform_text(want, wanted);
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "image with reference %.200s was found but its platform (%.32s/%.32s%s%.16s) "
                      "does not match the specified platform (%s)",
                      name, img->os, img->architecture, *variant != '\0' ? "/" : "", variant,
                      wanted);
}
