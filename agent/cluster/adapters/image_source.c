/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/image_source.h"

#include <errno.h>
#include <string.h>

#include "agent/cluster/member/member.h"
#include "agent/cluster/session/content.h"
#include "agent/cluster/session/pull_slot.h"
#include "agent/cluster/session/session.h"
#include "agent/image/image.h"
#include "agent/image/peer/locate.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "common/io/timer.h"
#include "proto/pb.h"

#define RETRY_MS  1000
#define RETRY_MAX 15 /* enough retries for the election of a new leader */

struct pull {
    const struct puller *by;
    char *reference;
    uint64_t task; /* 0 for a build */
    char *auth;    /* registry credentials of the build or of the task's service */
    enum image_miss miss;
    char *pinned; /* @reference with the digest that the registry reported */
    void (*done)(void *done_arg, const struct sw_err *err);
    void *done_arg;
    struct sw_err no_node; /* why no other node supplied the image */
    struct pull_slot *slot;
    struct sw_timer again; /* asks for a slot again after the leader was lost */
    unsigned retries;
};

static void pull_end(struct pull *p, const struct sw_err *err)
{
    pull_slot_end(p->slot, err);
    p->done(p->done_arg, err);
    if (p->auth != NULL)
        sw_wipe(p->auth, strlen(p->auth));
    sw_free(p->auth);
    sw_timer_fini(&p->again);
    sw_free(p->reference);
    sw_free(p->pinned);
    sw_free(p);
}

/* Does @reference name a registry other than Docker Hub? If so, the registry's error is the useful
 * one. Other names are usually local builds, for which the user expects the cluster's error. */
static bool names_registry(const char *reference)
{
    struct image_ref ref;
    struct sw_err ignored;

    return image_ref_parse(&ref, reference, &ignored) == 0 &&
           strncmp(ref.name, "docker.io/", 10) != 0;
}

static bool is_in_swarm(const struct pull *p)
{
    return member_fetcher(*p->by->member) != NULL;
}

/* Did Docker Hub say more than that it has no such image, for example that a rate limit is
 * exceeded? On a node without internet access it says nothing. */
static bool hub_has_a_reason(const struct sw_err *err)
{
    return err->code != SW_E_NOT_FOUND && err->code != -EHOSTUNREACH;
}

static void on_pulled(void *arg, const struct sw_err *err)
{
    struct pull *p = arg;
    struct sw_err why = *err;

    if (why.code != 0 && is_in_swarm(p) &&
        (p->no_node.code != SW_E_NOT_FOUND ||
         (!names_registry(p->reference) && !hub_has_a_reason(err))))
        why = p->no_node;
    else if (why.code != 0 && p->miss == IMAGE_MISS_HOLDER_DOWN)
        (void)sw_err_set(&why, err->code, "%s, and the pull failed: %s", p->no_node.msg, err->msg);
    if (why.code == -EHOSTUNREACH)
        why.code = SW_E_UNAVAILABLE;
    pull_end(p, &why);
}

static void on_progress(void *arg)
{
    pull_slot_progress(((struct pull *)arg)->slot);
}

static void from_registry(struct pull *p)
{
    const struct registry_fetch what = { .reference = p->reference,
                                         .auth = p->auth,
                                         .done = on_pulled,
                                         .moves = on_progress,
                                         .arg = p,
                                         .automatic = p->task != 0 };
    struct sw_err ignored;

    if (registry_fetch(p->by->registry, p->by->images, &what, &ignored) < 0)
        pull_end(p, &p->no_node);
}

/* ---- a tag that only workers have: the registry resolves it, the workers send the layers ---- */

static void on_tagged(const struct sw_err *err, void *arg)
{
    static const struct sw_err none;

    pull_end(arg, err != NULL ? err : &none);
}

static void on_pinned_fetched(void *arg, const struct sw_err *err)
{
    struct pull *p = arg;
    struct image_ref ref;
    struct sw_err ignored;

    if (err->code != 0 || image_ref_parse(&ref, p->reference, &ignored) < 0 ||
        image_tag_fetched(p->by->images, p->pinned, &ref, on_tagged, p, &ignored) < 0)
        from_registry(p);
}

static void on_described(void *arg, const json_t *answer, const struct sw_err *err)
{
    const char *digest =
        json_string_value(json_object_get(json_object_get(answer, "Descriptor"), "digest"));
    struct pull *p = arg;

    (void)err; /* the pull that follows retries longer and reports its own error */
    if (digest == NULL) {
        from_registry(p);
        return;
    }
    p->pinned = sw_asprintf("%s@%s", p->reference, digest);
    image_locate_and_fetch(p->by->swarm, p->pinned, NULL, on_pinned_fetched, p);
}

static void ask_registry(struct pull *p)
{
    struct image_ref ref;
    struct sw_err ignored;

    if (p->miss != IMAGE_MISS_WORKER_TAG || image_ref_parse(&ref, p->reference, &ignored) < 0 ||
        registry_describe(NULL, p->by->registry, p->by->swarm->loop, &ref, p->auth, nullptr,
                          on_described, p, &ignored) < 0)
        from_registry(p);
}

static void on_auth(void *arg, const Swarm__V1__ContentReply *reply, const struct sw_err *err)
{
    struct pull *p = arg;

    if (err->code == 0)
        p->auth = sw_strndup((const char *)reply->data.data, reply->data.len);
    ask_registry(p);
}

/* Called with the result of the search on other nodes. If they are only temporarily unreachable,
 * fail so that the caller retries, unless the reference names a registry, which is tried at
 * once. */
static void on_peer_result(void *arg, const struct sw_err *err)
{
    struct pull *p = arg;
    Swarm__V1__ContentRequest req = SWARM__V1__CONTENT_REQUEST__INIT;
    struct sw_err ignored;

    p->no_node = *err;
    if (err->code == 0 ||
        (err->code != SW_E_NOT_FOUND && !names_registry(p->reference) && is_in_swarm(p))) {
        pull_end(p, &p->no_node);
        return;
    }
    req.task = p->task;
    req.registry_auth = true;
    if (p->task == 0 ||
        session_ask_content(member_session(*p->by->member), &req, on_auth, p, &ignored) < 0)
        ask_registry(p);
}

/* ---- pull slots: nodes queue at the leader, so that the registry is asked about once ---- */

static void request_slot(void *arg);

static void on_slot(void *arg, const struct sw_err *err)
{
    struct pull *p = arg;

    if (err->code != 0)
        p->slot = NULL;
    if (err->code != 0 && p->retries++ < RETRY_MAX)
        sw_timer_start(&p->again, RETRY_MS);
    else
        image_locate_and_fetch(p->by->swarm, p->reference, &p->miss, on_peer_result, p);
}

/* Without a leader the pull proceeds without a slot. Only a pull that was already queued waits for
 * the next leader. */
static void request_slot(void *arg)
{
    struct pull *p = arg;
    struct session *s = is_in_swarm(p) ? member_session(*p->by->member) : NULL;
    char key[IMAGE_REF_MAX + 32];
    struct sw_err err = { 0 };

    if (s == NULL || image_locate_key(p->reference, key, &err) < 0 ||
        (pull_slot_wait(&p->slot, s, key, on_slot, p, &err) < 0 && p->retries == 0))
        image_locate_and_fetch(p->by->swarm, p->reference, &p->miss, on_peer_result, p);
    else if (p->slot == NULL)
        on_slot(p, &err);
}

static void pull_start(const struct puller *by, const char *reference, uint64_t task,
                       const char *auth, void (*done)(void *arg, const struct sw_err *err),
                       void *arg)
{
    struct pull *p = sw_calloc(1, sizeof(*p));

    p->by = by;
    p->reference = sw_strdup(reference);
    p->task = task;
    p->auth = sw_strdup(auth);
    p->done = done;
    p->done_arg = arg;
    sw_timer_init(&p->again, by->swarm->loop, request_slot, p);
    request_slot(p);
}

void pull_for_task(const struct puller *by, const char *reference, uint64_t task,
                   void (*done)(void *arg, const struct sw_err *err), void *arg)
{
    pull_start(by, reference, task, NULL, done, arg);
}

int pull_for_build(const struct puller *by, const char *reference, const char *auth, bool newest,
                   void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err)
{
    const struct registry_fetch what = {
        .reference = reference, .auth = auth, .done = done, .arg = arg
    };

    if (newest)
        return registry_fetch(by->registry, by->images, &what, err);
    pull_start(by, reference, 0, auth, done, arg);
    return 0;
}
