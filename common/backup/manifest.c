/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/manifest.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/json/member.h"

int64_t manifest_time_ns(const json_t *object, const char *member)
{
    int64_t ns;

    return sw_rfc3339_parse(sw_json_text(object, member), &ns) && ns > 0 ? ns : 0;
}

bool manifest_is_id(const char *s)
{
    return strspn(s, "0123456789abcdef") == 64 && s[64] == '\0';
}

bool manifest_has_item(const json_t *entry)
{
    return manifest_is_id(sw_json_text(entry, "Snapshot")) &&
           manifest_is_id(sw_json_text(entry, "SHA256")) && sw_json_text(entry, "File")[0] == '/' &&
           sw_json_int(entry, "Size") > 0;
}

json_t *manifest_entries(const json_t *manifest)
{
    json_t *entries = sw_allocated(json_array());

    (void)json_array_append(entries, json_object_get(manifest, "State"));
    (void)json_array_extend(entries, json_object_get(manifest, "Volumes"));
    (void)json_array_extend(entries, json_object_get(manifest, "Images"));
    return entries;
}

char *manifest_entry_name(const json_t *entry)
{
    const char *image = json_string_value(json_array_get(json_object_get(entry, "Names"), 0));

    if (*sw_json_text(entry, "Name") != '\0')
        return sw_asprintf("volume %s/%s", sw_json_text(entry, "Hostname"),
                           sw_json_text(entry, "Name"));
    if (*sw_json_text(entry, "Digest") != '\0' || image != NULL)
        return sw_asprintf("image %s", image != NULL ? image : sw_json_text(entry, "Digest"));
    return sw_strdup("cluster state");
}

/* Each entry must have the member @identifier. One that was never saved may have @fallback instead. */
static bool list_is_valid(const json_t *list, const char *identifier, const char *fallback)
{
    const json_t *entry;
    size_t i;

    json_array_foreach(list, i, entry)
    {
        bool never_saved =
            json_object_get(entry, "Snapshot") == NULL && *sw_json_text(entry, "Error") != '\0';

        if (never_saved && fallback != NULL && *sw_json_text(entry, fallback) != '\0')
            continue;
        if (*sw_json_text(entry, identifier) == '\0' || !(never_saved || manifest_has_item(entry)))
            return false;
    }
    return json_is_array(list);
}

int manifest_decode(const void *text, size_t len, json_t **out, struct sw_err *err)
{
    json_auto_t *m = len <= MANIFEST_MAX_BYTES ? json_loadb(text, len, 0, NULL) : NULL;

    if (sw_json_int(m, "Version") > MANIFEST_VERSION)
        return sw_err_set(err, SW_E_UNSUPPORTED, "the backup was made by a newer version of swarm");
    if (sw_json_int(m, "Version") < 1 || manifest_time_ns(m, "CreatedAt") == 0 ||
        !manifest_has_item(json_object_get(m, "State")) ||
        !list_is_valid(json_object_get(m, "Volumes"), "Name", NULL) ||
        !list_is_valid(json_object_get(m, "Images"), "Digest", "Reference"))
        return sw_err_set(err, SW_E_CORRUPT, "the manifest is malformed");
    *out = json_incref(m);
    return 0;
}
