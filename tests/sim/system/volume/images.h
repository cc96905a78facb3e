/* SPDX-License-Identifier: Apache-2.0
 * images.h - the image of a worker's disk, from which the operator clones or restores a machine. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_IMAGES_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_IMAGES_H

/** images_act() - the first call takes the image. The second starts a clone from it, or sets its machine back to it.
 * That machine then joins. Further calls do nothing. */
void images_act(void);

#endif
