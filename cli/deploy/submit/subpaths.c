/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/submit/subpaths.h"

static bool is_unwritten(struct cli *cli, const json_t *subpath)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = nullptr;
    struct sw_err ignored;

    url_path(&url, "/nodes/", js_str(subpath, "NodeID"), "");
    url_path(&url, "/volumes/", js_str(subpath, "Volume"), "/check-project?written=1");
    url_query(&url, "path", js_str(subpath, "Subpath"));
    return client_call(cli->client, "POST", sw_buf_str(&url), nullptr, &answer, &ignored) >= 0 &&
           json_is_false(js_get(answer, "Written"));
}

bool subpaths_examine(struct cli *cli, const json_t *plan, json_t *body)
{
    bool has_changed = false;
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(plan, "Subpaths"), i, each)
    {
        const char *volume = js_str(each, "Volume"), *subpath = js_str(each, "Subpath");
        json_t *all = js_obj(body, "Unwritten");

        if (json_object_get(json_object_get(all, volume), subpath) != nullptr)
            continue;
        if (json_object_get(all, volume) == nullptr)
            json_object_set_new(all, volume, json_object());
        json_object_set_new(json_object_get(all, volume), subpath,
                            json_boolean(is_unwritten(cli, each)));
        has_changed |= json_is_true(json_object_get(json_object_get(all, volume), subpath));
    }
    return has_changed;
}
