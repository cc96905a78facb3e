/* SPDX-License-Identifier: Apache-2.0
 * warnings.h - the "Warnings" in the response to creating or updating a service. */
#ifndef SWARM_MANAGER_API_SERVICE_WARNINGS_H
#define SWARM_MANAGER_API_SERVICE_WARNINGS_H

#include "manager/api/api_priv.h"

struct api_service_request {            /* all borrowed */
    const struct view_service *service; /* NULL if it is being created */
    const Swarm__V1__ServiceSpec
        *spec; /* after api_zones_attach(); has a container but need not be valid */
    const struct sw_strs *ignored; /* the warnings of codec_read_request() */
    uint64_t deploy;               /* as in struct rename_file */
    const char *dropped;           /* likewise */
    bool prunes;                   /* those services will be removed */
    bool secrets_change;           /* the same deploy creates or changes secrets first */
    bool omits_reported; /* the warnings that the stored service has too, and GET /status reports */
    const struct sw_map *files; /* as for templates_warn() */
};

/** api_service_warnings() - an array of texts about what will not work as @r says, for json_decref(). */
json_t *api_service_warnings(const struct api *a, const struct api_service_request *r);

/** api_rollback_warn() - likewise for a rollback of @s to @spec, which may be NULL. */
void api_rollback_warn(const struct api *a, struct api_write *w, const struct view_service *s,
                       const Swarm__V1__ServiceSpec *spec);

/** api_service_consequences() - {"EvictsTasks", "Warnings"} from data_check() of @change, whose specification names
 * the service. Its view and time are filled in. Release with json_decref(). */
json_t *api_service_consequences(const struct api *a, struct data_change change);
/** api_service_preview() - likewise with "Refusal": the response of POST /services/preview. */
json_t *api_service_preview(const struct api *a, struct data_change change);

#endif
