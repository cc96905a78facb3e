/* SPDX-License-Identifier: Apache-2.0
 * part_codec.c - JSON codecs for the parts that several specifications share. */
#include "manager/api/codec/part_codec.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"
#include "common/json/table.h"
#include "manager/api/codec/spec_codec.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"

/* ---- name and labels ------------------------------------------------------------------------- */

/* How every specification begins. */
struct any_spec {
    ProtobufCMessage base;
    Swarm__V1__Annotations *annotations;
};
static_assert(offsetof(Swarm__V1__ServiceSpec, annotations) ==
              offsetof(struct any_spec, annotations));
static_assert(offsetof(Swarm__V1__NodeSpec, annotations) == offsetof(struct any_spec, annotations));
static_assert(offsetof(Swarm__V1__ClusterSpec, annotations) ==
              offsetof(struct any_spec, annotations));
static_assert(offsetof(Swarm__V1__SecretSpec, annotations) ==
              offsetof(struct any_spec, annotations));
static_assert(offsetof(Swarm__V1__ConfigSpec, annotations) ==
              offsetof(struct any_spec, annotations));
static_assert(offsetof(Swarm__V1__NetworkSpec, annotations) ==
              offsetof(struct any_spec, annotations));

int part_read_name(void *msg, const json_t *v, struct sw_err *err)
{
    Swarm__V1__Annotations **a = &((struct any_spec *)msg)->annotations;

    if (!json_is_string(v))
        return codec_type_error(v, "Name", "string", err);
    if (*a == NULL)
        *a = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&(*a)->name, json_string_value(v));
    return 0;
}

int part_read_labels(void *msg, const json_t *v, struct sw_err *err)
{
    Swarm__V1__Annotations **a = &((struct any_spec *)msg)->annotations;
    static const struct codec_field field[] = { F_LIST(Swarm__V1__Annotations, labels, "Labels",
                                                       CODEC_LABELS) };
    static const struct codec codec =
        CODEC("Annotations", swarm__v1__annotations__descriptor, field);
    json_auto_t *wrapped = json_pack("{s:O}", "Labels", v);

    if (*a == NULL)
        *a = pb_new(&swarm__v1__annotations__descriptor);
    return codec_read(&codec, *a, wrapped, err);
}

int part_write_labels(const void *msg, json_t *o, const char *name)
{
    const Swarm__V1__Annotations *a = ((const struct any_spec *)msg)->annotations;

    return json_object_set_new(
        o, name,
        codec_labels(a != NULL ? a->n_labels : 0, a != NULL ? (void *const *)a->labels : NULL));
}

int part_write_name(const void *msg, json_t *o, const char *name)
{
    const Swarm__V1__Annotations *a = ((const struct any_spec *)msg)->annotations;

    if (a == NULL || a->name[0] == '\0')
        return 0;
    return json_object_set_new(o, name, json_string(a->name));
}

/* ---- resources ------------------------------------------------------------------------------- */

static const struct codec_field platform_fields[] = {
    F(Swarm__V1__Platform, arch, "Architecture", CODEC_STRING),
    F(Swarm__V1__Platform, os, "OS", CODEC_STRING),
};
const struct codec codec_platform =
    CODEC("Platform", swarm__v1__platform__descriptor, platform_fields);

static const struct codec_field named_fields[] = {
    F(Swarm__V1__GenericResource, kind, "Kind", CODEC_STRING),
    F(Swarm__V1__GenericResource, value, "Value", CODEC_STRING),
};
static const struct codec codec_named =
    CODEC("NamedGenericResource", swarm__v1__generic_resource__descriptor, named_fields);

static const struct codec_field discrete_fields[] = {
    F(Swarm__V1__GenericResource, kind, "Kind", CODEC_STRING),
    F(Swarm__V1__GenericResource, count, "Value", CODEC_I64),
};
static const struct codec codec_discrete =
    CODEC("DiscreteGenericResource", swarm__v1__generic_resource__descriptor, discrete_fields);

static int read_generic(const struct codec *c, void *msg, const json_t *v, struct sw_err *err)
{
    if (json_is_object(v) &&
        (docker_json_get(v, "Kind") == NULL || docker_json_get(v, "Value") == NULL))
        return sw_err_set(err, SW_E_INVALID, "generic resource without Kind or Value");
    return codec_read(c, msg, v, err);
}

static int read_named(void *msg, const json_t *v, struct sw_err *err)
{
    return read_generic(&codec_named, msg, v, err);
}

static int read_discrete(void *msg, const json_t *v, struct sw_err *err)
{
    return read_generic(&codec_discrete, msg, v, err);
}

static int write_discrete(const void *msg, json_t *o, const char *name)
{
    const Swarm__V1__GenericResource *g = msg;

    if (g->value[0] != '\0')
        return 0;
    return json_object_set_new(
        o, name, json_pack("{s:s,s:I}", "Kind", g->kind, "Value", (json_int_t)g->count));
}

static int write_named(const void *msg, json_t *o, const char *name)
{
    const Swarm__V1__GenericResource *g = msg;

    if (g->value[0] == '\0')
        return 0;
    return json_object_set_new(o, name, json_pack("{s:s,s:s}", "Kind", g->kind, "Value", g->value));
}

static const struct codec_field generic_fields[] = {
    F_CUSTOM("DiscreteResourceSpec", read_discrete, write_discrete),
    F_CUSTOM("NamedResourceSpec", read_named, write_named),
};
const struct codec codec_generic =
    CODEC("GenericResource", swarm__v1__generic_resource__descriptor, generic_fields);

static const struct codec_field resource_fields[] = {
    F(Swarm__V1__Resources, nano_cpus, "NanoCPUs", CODEC_I64),
    F(Swarm__V1__Resources, memory_bytes, "MemoryBytes", CODEC_I64),
    F(Swarm__V1__Resources, pids, "Pids", CODEC_I64),
    F_MSGS(Swarm__V1__Resources, generic, "GenericResources", codec_generic),
};
const struct codec codec_resources =
    CODEC("Resources", swarm__v1__resources__descriptor, resource_fields);

/* ---- secrets, configs ------------------------------------------------------------------------- */

static const struct codec_field file_fields[] = {
    F(Swarm__V1__FileTarget, name, "Name", CODEC_STRING),
    F(Swarm__V1__FileTarget, uid, "UID", CODEC_STRING),
    F(Swarm__V1__FileTarget, gid, "GID", CODEC_STRING),
    F_ALWAYS(Swarm__V1__FileTarget, mode, "Mode", CODEC_U32),
};
static const struct codec codec_file =
    CODEC("FileTarget", swarm__v1__file_target__descriptor, file_fields);

/* The revision is an extension. It is written to responses but never read from requests. */
static int write_revision(const Swarm__V1__Revision *r, json_t *o, const char *name)
{
    return r != NULL ? json_object_set_new(o, name, json_integer((json_int_t)r->number)) : 0;
}

static int write_secret_revision(const void *msg, json_t *o, const char *name)
{
    return write_revision(((const Swarm__V1__SecretReference *)msg)->revision, o, name);
}

static int write_config_revision(const void *msg, json_t *o, const char *name)
{
    return write_revision(((const Swarm__V1__ConfigReference *)msg)->revision, o, name);
}

static const struct codec_field secret_ref_fields[] = {
    F_MSG(Swarm__V1__SecretReference, file, "File", codec_file),
    F_ALWAYS(Swarm__V1__SecretReference, id, "SecretID", CODEC_STRING),
    F_ALWAYS(Swarm__V1__SecretReference, name, "SecretName", CODEC_STRING),
    F_CUSTOM("Revision", NULL, write_secret_revision),
};
const struct codec codec_secret_ref =
    CODEC("SecretReference", swarm__v1__secret_reference__descriptor, secret_ref_fields);

static int read_runtime(void *msg, const json_t *v, struct sw_err *err)
{
    if (!json_is_object(v))
        return codec_type_error(v, "Runtime", "ConfigReferenceRuntimeTarget", err);
    ((Swarm__V1__ConfigReference *)msg)->runtime = true;
    return 0;
}

static int write_runtime(const void *msg, json_t *o, const char *name)
{
    if (!((const Swarm__V1__ConfigReference *)msg)->runtime)
        return 0;
    return json_object_set_new(o, name, json_object());
}

static const struct codec_field config_ref_fields[] = {
    F_MSG(Swarm__V1__ConfigReference, file, "File", codec_file),
    F_CUSTOM("Runtime", read_runtime, write_runtime),
    F_ALWAYS(Swarm__V1__ConfigReference, id, "ConfigID", CODEC_STRING),
    F_ALWAYS(Swarm__V1__ConfigReference, name, "ConfigName", CODEC_STRING),
    F_CUSTOM("Revision", NULL, write_config_revision),
};
const struct codec codec_config_ref =
    CODEC("ConfigReference", swarm__v1__config_reference__descriptor, config_ref_fields);
