/* SPDX-License-Identifier: Apache-2.0
 * spec.h - builds the sandbox's specification from a container's configuration and its image. Pure,
 * apart from naming paths. Source: SwarmKit/moby executor/container. */
#ifndef SWARM_AGENT_CONTAINER_SPEC_SPEC_H
#define SWARM_AGENT_CONTAINER_SPEC_SPEC_H

#include "agent/container/cdi/cdi.h"
#include "agent/container/spec/defaults.h"
#include "agent/container/volume_servers.h"
#include "agent/image/image.h"
#include "agent/sandbox/container.h"
#include "swarm/v1/container.pb-c.h"

/* A container label with the value "remap" or "host". A service has no field for the user
 * namespace. */
#define SPEC_USERNS_LABEL "swarm.userns"
/* Prefix of Privileges.apparmor_mode, followed by the name of an AppArmor profile. */
#define SPEC_APPARMOR_NAMED "profile:"

struct volumes;
struct spec; /* owns everything struct container_spec borrows */

struct spec_input {
    const Swarm__V1__ContainerConfig *ctr;
    const struct image_config *image;
    const char *node_hostname;
    const char *container_id;
    const char *state_dir;         /* of the node; may be NULL */
    const char *bundle;            /* containers/<id> */
    const char *volumes_dir;       /* volumes/ */
    const struct volumes *volumes; /* for the mount points of plugins; may be NULL */
    /* resolved file servers; NULL leaves the mount options unchanged */
    const struct servers *servers;
    const struct image_store *images;    /* for mounts of type image */
    const struct ctr_defaults *defaults; /* NULL: none */
    char *const *link_env;               /* variables from --link, NULL-terminated; may be NULL */
    const struct cdi_edits *cdi;         /* of the requested CDI devices; NULL: none */
    /* The sandbox is created again before it starts, so a volume's subpath need not exist yet. */
    bool provisional;
    bool plugins_unmounted; /* an empty tmpfs takes the place of each volume of a plugin */
    bool summary;           /* build only argv and the mounts, for a list of containers */
};

/** spec_build() - @out: spec_free(). Return: 0; SW_E_INVALID with the reason; -ENOMEM. */
[[nodiscard]] int spec_build(struct spec **out, const struct spec_input *in, struct sw_err *err);
void spec_free(struct spec *s);
const struct container_spec *spec_container(const struct spec *s);
/** spec_volumes() - named volumes it uses: their directories must exist before the create. */
size_t spec_volumes(const struct spec *s, const char *const **dirs);

/** spec_find_mount() - the first mount of @c at exactly @target, or NULL. */
Swarm__V1__Mount *spec_find_mount(const Swarm__V1__ContainerSpec *c, const char *target);
/** spec_network() - HOST or NONE for those network modes, and OVERLAY for any other. */
Swarm__V1__NetworkAttachment__Kind spec_network(const Swarm__V1__ContainerConfig *b);

/** spec_fs_is_in_memory() - true if mounting @fs_type twice gives two separate file systems, as with tmpfs. */
bool spec_fs_is_in_memory(const char *fs_type);

#endif
