/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/posted.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "common/rules/service/cron.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/api/service/image_volumes.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "proto/pb.h"

#define AUTH_MAX 16384 /* characters */

/* What the API itself fills in when a specification is posted. */
static int complete(Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    if (s->task == NULL || s->task->container == NULL)
        return sw_err_set(err, SW_E_INVALID, "mismatched Runtime and *Spec fields");
    if (s->task->runtime[0] == '\0')
        pb_set_string(&s->task->runtime, "container");
    if (strcmp(s->task->runtime, "container") != 0)
        return sw_err_set(err, SW_E_UNSUPPORTED, "runtime %s is not supported by swarmd",
                          s->task->runtime);
    return 0;
}

/* "sha256:" and 64 hex digits, of an image whose name says no digest. */
static void take_digest(const char *digest, Swarm__V1__ContainerSpec *c)
{
    if (digest == NULL || strchr(c->image, '@') != NULL || strncmp(digest, "sha256:", 7) != 0 ||
        strlen(digest) != 71 || strspn(digest + 7, "0123456789abcdef") != 64)
        return;
    pb_set_string(&c->image_digest, digest);
}

static int take_auth(const char *auth, Swarm__V1__ServiceSpec *s, struct sw_err *err)
{
    if (auth == NULL || strcmp(auth, "e30=") == 0) /* "{}" */
        return 0;
    if (strlen(auth) > AUTH_MAX)
        return sw_err_set(err, SW_E_INVALID, "the registry credentials are too long");
    pb_set_string(&s->registry_auth, auth);
    return 0;
}

/* Inspect shows the networks in TaskTemplate, where they take precedence. A client that knows only
 * Spec.Networks sends them back unchanged, beside the list that it wants. */
static void choose_networks(json_t *body, const Swarm__V1__ServiceSpec *was,
                            struct sw_strs *warnings)
{
    const json_t *outer = docker_json_get(body, "Networks");
    json_t *inner = docker_json_get(docker_json_get(body, "TaskTemplate"), "Networks");
    json_auto_t *shown = NULL;

    if (json_array_size(outer) == 0 || json_array_size(inner) == 0 || json_equal(outer, inner))
        return;
    shown = was != NULL ? codec_write(&codec_task_spec, was->task) : NULL;
    if (json_equal(inner, json_object_get(shown, "Networks")))
        (void)json_array_clear(inner);
    else
        sw_strs_add(warnings, "Networks is ignored, because TaskTemplate.Networks is set");
}

int api_read_service(const struct api_posted_service *p, Swarm__V1__ServiceSpec **out,
                     struct sw_strs *warnings, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ServiceSpec *spec = pb_new(&swarm__v1__service_spec__descriptor);

    choose_networks(p->body, p->has_old_networks ? p->was : NULL, warnings);
    if (codec_read_request(&codec_service_spec, spec, p->body, p->was, warnings, err) < 0 ||
        complete(spec, err) < 0 || take_auth(p->auth, spec, err) < 0)
        return err->code;
    take_digest(p->digest, spec->task->container);
    image_volumes_warn(p->volumes, spec, p->was, warnings);
    *out = sw_steal(spec);
    return 0;
}

void api_default_mode(Swarm__V1__ServiceSpec *s)
{
    if (s->mode_case != SWARM__V1__SERVICE_SPEC__MODE__NOT_SET)
        return;
    s->replicated = pb_new(&swarm__v1__replicated_mode__descriptor);
    s->mode_case = SWARM__V1__SERVICE_SPEC__MODE_REPLICATED;
    s->replicated->replicas = 1;
}

/* The job mode that the label swarm.cron implies.
 *
 * Docker's client sends the mode "replicated" for a stack file that names none. Such a service would run
 * its command at once and restart it forever. */

#define MODE(x) SWARM__V1__SERVICE_SPEC__MODE_##x

void job_mode_imply(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                    struct sw_strs *warnings)
{
    const struct sw_labels labels = service_labels(spec);
    const char *schedule = sw_label_get(&labels, SW_CRON);
    const bool global = spec->mode_case == MODE(GLOBAL);
    const uint64_t replicas = SW_MAX(mode_replicas(spec), UINT64_C(1));

    if ((!global && spec->mode_case != MODE(REPLICATED)) || schedule == NULL)
        return;
    /* An empty value, as from an unset variable, makes no job. An existing job keeps its mode. */
    if (was == NULL ? schedule[0] == '\0'
                    : was->mode_case != (global ? MODE(GLOBAL_JOB) : MODE(REPLICATED_JOB)))
        return;
    pb_free(spec->replicated); /* all members of the union are message pointers */
    spec->mode_case = global ? MODE(GLOBAL_JOB) : MODE(REPLICATED_JOB);
    if (global) {
        spec->global_job = pb_new(&swarm__v1__global_job_mode__descriptor);
    } else {
        spec->replicated_job = pb_new(&swarm__v1__replicated_job_mode__descriptor);
        spec->replicated_job->max_concurrent = spec->replicated_job->total_completions = replicas;
    }
    if (was == NULL)
        sw_strs_take(warnings, sw_asprintf("label " SW_CRON ": the service gets the mode %s",
                                           global ? "global-job" : "replicated-job"));
    if (spec->update != NULL)
        sw_strs_add(warnings, "UpdateConfig is ignored: a job has no rolling updates");
    pb_free(sw_steal(spec->update));
}
