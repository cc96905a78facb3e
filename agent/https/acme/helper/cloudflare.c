/* SPDX-License-Identifier: Apache-2.0
 * cloudflare.c - TXT records at Cloudflare. Source: Cloudflare API v4, "Zones" and "DNS Records". */
#include "agent/https/acme/helper/dns.h"
#include "agent/https/acme/helper/network.h"
#include "agent/https/acme/helper/steps.h"
#include "common/json/member.h"
#include "common/rules/tls/acme.h"

#define API_URL   "https://api.cloudflare.com/client/v4"
#define PER_PAGE  50 /* the maximum for zones */
#define PAGES_MAX 20
#define TTL_S     60

#define PERMISSIONS "the token needs the permissions Zone:Read and DNS:Edit"

static int call(struct acme_step *s, const char *method, const char *url, const char *body,
                json_t **out, struct sw_err *err)
{
    SW_CLEANUP(acme_response_fini) struct acme_response r = { 0 };
    const struct network_request q = { .method = method,
                                       .url = url,
                                       .content_type = "application/json",
                                       .body = body,
                                       .token = s->request->dns_token };
    const json_t *first;

    if (network_http(&q, &r, err) < 0)
        return sw_err_wrap(err, "cannot reach Cloudflare");
    if (r.status / 100 == 2 && !json_is_false(json_object_get(r.json, "success")) &&
        json_object_get(r.json, "result") != NULL) {
        *out = json_incref(r.json);
        return 0;
    }
    s->reply->retry_after_s = r.retry_after_s;
    first = json_array_get(json_object_get(r.json, "errors"), 0);
    return sw_err_set(err, SW_E_UNAVAILABLE, "Cloudflare responded with status %ld%s%.200s%s",
                      r.status, first != NULL ? ": " : "", sw_json_text(first, "message"),
                      r.status == 401 || r.status == 403 ? "; " PERMISSIONS : "");
}

/* Appends the results of all pages of @url, which has a query, to the array @all. */
static int list(struct acme_step *s, const char *url, json_t *all, struct sw_err *err)
{
    for (int page = 1; page <= PAGES_MAX; page++) {
        SW_CLEANUP(sw_free_ptr)
        char *paged = sw_asprintf("%s&page=%d&per_page=%d", url, page, PER_PAGE);
        json_auto_t *body = NULL;

        if (call(s, "GET", paged, NULL, &body, err) < 0)
            return err->code;
        (void)json_array_extend(all, json_object_get(body, "result"));
        if (page >= json_integer_value(
                        json_object_get(json_object_get(body, "result_info"), "total_pages")))
            return 0;
    }
    return sw_err_set(err, SW_E_PROTOCOL, "Cloudflare lists more than %d pages", PAGES_MAX);
}

/* Sets @out to the URL of the records of the longest zone that contains the name. */
static int find_zone(struct acme_step *s, char **out, struct sw_err *err)
{
    for (const char *zone = s->request->txt->name; dns_parent(zone) != NULL;
         zone = dns_parent(zone)) {
        SW_CLEANUP(sw_free_ptr)
        char *url = sw_asprintf(API_URL "/zones?name=%s&status=active", zone);
        json_auto_t *zones = json_array();
        const char *id;

        if (zone[0] != '_' && list(s, url, zones, err) < 0)
            return err->code;
        id = sw_json_text(json_array_get(zones, 0), "id");
        if (sw_acme_is_token(id)) {
            *out = sw_asprintf(API_URL "/zones/%s/dns_records", id);
            return 0;
        }
    }
    return sw_err_set(err, SW_E_NOT_FOUND, "Cloudflare lists no active zone for %s; " PERMISSIONS,
                      s->request->txt->name);
}

/* Appends the URLs of the records that have our value, with or without quotes. */
static int find_records(struct acme_step *s, const char *records_url, struct sw_strs *out,
                        struct sw_err *err)
{
    const Swarm__V1__AcmeTxtRecord *txt = s->request->txt;
    SW_CLEANUP(sw_free_ptr) char *url = sw_asprintf("%s?type=TXT&name=%s", records_url, txt->name);
    SW_CLEANUP(sw_free_ptr) char *quoted = sw_asprintf("\"%s\"", txt->value);
    json_auto_t *records = json_array();

    if (list(s, url, records, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *r = json_array_get(records, i);

        if ((acme_json_is(r, "content", quoted) || acme_json_is(r, "content", txt->value)) &&
            sw_acme_is_token(sw_json_text(r, "id")))
            sw_strs_take(out, sw_asprintf("%s/%s", records_url, sw_json_text(r, "id")));
    }
    return 0;
}

int cloudflare_present(struct acme_step *s, struct sw_err *err)
{
    const Swarm__V1__AcmeTxtRecord *txt = s->request->txt;
    json_auto_t *record = json_pack("{s:s,s:s,s:s++,s:i}", "type", "TXT", "name", txt->name,
                                    "content", "\"", txt->value, "\"", "ttl", TTL_S);
    SW_CLEANUP(sw_free_ptr) char *body = acme_json_text(record);
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };
    SW_CLEANUP(sw_free_ptr) char *url = NULL;
    json_auto_t *created = NULL;

    if (find_zone(s, &url, err) < 0 || find_records(s, url, &found, err) < 0)
        return err->code;
    return found.n > 0 ? 0 : call(s, "POST", url, body, &created, err);
}

int cloudflare_cleanup(struct acme_step *s, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };
    SW_CLEANUP(sw_free_ptr) char *url = NULL;

    if (find_zone(s, &url, err) < 0 || find_records(s, url, &found, err) < 0)
        return err->code;
    for (size_t i = 0; i < found.n; i++) {
        json_auto_t *deleted = NULL;

        if (call(s, "DELETE", found.v[i], NULL, &deleted, err) < 0)
            return err->code;
    }
    return 0;
}
