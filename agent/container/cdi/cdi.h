/* SPDX-License-Identifier: Apache-2.0
 * cdi.h - devices that are described by files of the Container Device Interface.
 *
 * The functions may be called on any thread. cdi_load() reads small local files and blocks.
 * Source: CDI specification 1.0 (cncf-tags/container-device-interface, SPEC.md). */
#ifndef SWARM_AGENT_CONTAINER_CDI_CDI_H
#define SWARM_AGENT_CONTAINER_CDI_CDI_H

#include "agent/sandbox/container.h"
#include "common/base/err.h"
#include "common/base/strs.h"

#define CDI_FILE_MAX_BYTES ((size_t)1 << 20)

struct cdi_dirs { /* borrowed; a device in a later directory replaces one of the same name */
    const char *const *paths;
    size_t n;
};

struct cdi_registry; /* the devices of all files; opaque */

/** cdi_load() - read the .json and .yaml files in @dirs. A missing directory is skipped, and an
 * invalid file is reported by cdi_warnings(). @out: returned; release with cdi_free().
 * Return: 0; -ENOMEM if a file does not fit in memory. */
[[nodiscard]] int cdi_load(struct cdi_registry **out, const struct cdi_dirs *dirs,
                           struct sw_err *err);
void cdi_free(struct cdi_registry *r);
/** cdi_add() - add the devices of one file. It is JSON if @path ends in ".json", otherwise YAML.
 * @path must be valid UTF-8.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int cdi_add(struct cdi_registry *r, const char *path, const char *text, size_t len,
                          struct sw_err *err);

/** cdi_names() - append the qualified names of the usable devices to @out, in sorted order. */
void cdi_names(const struct cdi_registry *r, struct sw_strs *out);
/** cdi_warnings() - one line for each invalid or .yml file, each unknown key, and each name that two
 * files of one directory define. Borrowed from @r. */
const struct sw_strs *cdi_warnings(const struct cdi_registry *r);
/** cdi_explain_missing() - @err says that a device was not found. Append the first file that was
 * skipped and the reason, if there is one. Return: the code of @err. */
[[nodiscard]] int cdi_explain_missing(const struct cdi_registry *r, struct sw_err *err);

struct cdi_gpu_request {    /* docker run --gpus */
    const char *driver;     /* "nvidia", "amd", or "" for any vendor */
    int64_t count;          /* the first so many devices; negative: all; 0 if there are @ids */
    const char *const *ids; /* device names such as "0" or a UUID, or qualified names */
    size_t n_ids;
};
#define CDI_NO_GPUS 1
/** cdi_select_gpus() - append the qualified names that @request stands for to @out. Return: 0;
 * CDI_NO_GPUS if no file has devices of the class "gpu" from that vendor; SW_E_INVALID. */
[[nodiscard]] int cdi_select_gpus(const struct cdi_registry *r,
                                  const struct cdi_gpu_request *request, struct sw_strs *out,
                                  struct sw_err *err);

/** cdi_find_gpu() - the qualified name of the device of the class "gpu" that is called @name, or of
 * the only one whose UUID ("GPU-...") begins with @name. Borrowed from @r; NULL if there is none. */
const char *cdi_find_gpu(const struct cdi_registry *r, const char *name);

/** cdi_device_nodes() - append to @out the host paths of the device nodes that the device @name
 * lists itself, without those that its file adds to every device. Nothing if it is unknown. */
void cdi_device_nodes(const struct cdi_registry *r, const char *name, struct sw_strs *out);

struct cdi_edits { /* {0}: none */
    struct sw_strs env, groups;
    struct container_device *devices;
    struct container_mount *mounts;
    struct container_hook *hooks;
    size_t n_devices, n_mounts, n_hooks;
    struct sw_strs owned; /* what the arrays point to */
};
/**
 * cdi_resolve() - collect the edits of the devices @names, and those of each of their files once
 * @out: zeroed by the caller; release with cdi_edits_fini(), also on failure. It does not refer to @r
 *
 * Return: 0; SW_E_INVALID for an unknown device or an invalid edit; SW_E_UNSUPPORTED, naming the
 * edit.
 */
[[nodiscard]] int cdi_resolve(const struct cdi_registry *r, char *const *names, size_t n,
                              struct cdi_edits *out, struct sw_err *err);
void cdi_edits_fini(struct cdi_edits *e);

#endif
