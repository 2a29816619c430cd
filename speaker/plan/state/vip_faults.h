/* SPDX-License-Identifier: Apache-2.0 */
/*
 * The lasting faults of this node's layer 2 VIPs, as reported in status.health.vipFaults and in the
 * metric metallb_speaker_vip_fault. A VIP has at most one fault per reason. No I/O.
 */
#ifndef SPEAKER_PLAN_STATE_VIP_FAULTS_H
#define SPEAKER_PLAN_STATE_VIP_FAULTS_H

#include "metallb/ip.h"
#include "metallb/json.h"
#include "metallb/table.h"
#include "speaker/net/frame.h"

#define VIP_FAULTS_LISTED_MAX 100

/* In the order in which the status lists them: first the reasons that affect few VIPs at once. */
enum vip_fault_reason {
	VIP_FAULT_ADDRESS_CONFLICT, /* Another host uses a VIP that this node announces. */
	VIP_FAULT_ADDRESS_IN_USE,   /* This node yields the VIP to another host. */
	VIP_FAULT_INTERFACE_DOWN,   /* The owner's interface cannot carry the VIP. */
	VIP_FAULT_NO_INTERFACE,     /* The owner has none of the selected interfaces. */
	VIP_FAULT_REASON_COUNT
};

struct vip_fault {
	enum vip_fault_reason reason;
	const char *message;   /* the cause, for people; names the node but not the VIP */
	const char *interface; /* or NULL */
	const struct mac *mac; /* of the other host, or NULL */
};

/* A zeroed struct has no faults. */
struct vip_faults {
	struct table by_reason[VIP_FAULT_REASON_COUNT]; /* struct ip -> item of the status list */
};

/*
 * Adds a copy of the fault, or replaces the VIP's fault of that reason. Returns whether it differs.
 */
bool vip_faults_set(struct vip_faults *f, const struct ip *vip, const struct vip_fault *fault);
/* Removes the VIP's fault of that reason. Returns whether there was one. */
bool vip_faults_clear(struct vip_faults *f, const struct ip *vip, enum vip_fault_reason reason);
/*
 * Returns the message of a fault that keeps this node from replying for the VIP, or NULL. The
 * message is borrowed until the next change.
 */
const char *vip_faults_find_blocking(const struct vip_faults *f, const struct ip *vip);

/*
 * Sets "vipFaults" in `health` to the first `max` faults, and "vipFaultsOmitted" to the number of
 * further faults. Empty members are set to null, which deletes them in a merge patch.
 */
void vip_faults_report(const struct vip_faults *f, size_t max, json_object *health);
void vip_faults_fini(struct vip_faults *f);

#endif
