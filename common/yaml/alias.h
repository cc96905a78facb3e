/* SPDX-License-Identifier: Apache-2.0
 * alias.h - find the nodes that aliases refer to (private to the folder). */
#ifndef SWARM_COMMON_YAML_ALIAS_H
#define SWARM_COMMON_YAML_ALIAS_H

#include "common/yaml/yaml.h"

/** sw_yaml_resolve_aliases() - set the target of each alias in the document @root.
 * @steps: how many nodes the search for paths may still visit; it is decreased */
void sw_yaml_resolve_aliases(struct sw_yaml_node *root, size_t *steps);

#endif
