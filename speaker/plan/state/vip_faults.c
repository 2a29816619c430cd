/* SPDX-License-Identifier: Apache-2.0 */
#include "speaker/plan/state/vip_faults.h"

#include "metallb/config_state.h"

static const char *const reason_names[VIP_FAULT_REASON_COUNT] = {
	[VIP_FAULT_ADDRESS_CONFLICT] = VIP_REASON_ADDRESS_CONFLICT,
	[VIP_FAULT_ADDRESS_IN_USE] = VIP_REASON_ADDRESS_IN_USE,
	[VIP_FAULT_INTERFACE_DOWN] = VIP_REASON_INTERFACE_DOWN,
	[VIP_FAULT_NO_INTERFACE] = VIP_REASON_NO_INTERFACE,
};

static json_object *item_new(const struct ip *vip, const struct vip_fault *fault)
{
	char ip[IP_STR_MAX], mac[MAC_STR_MAX] = "";

	if (fault->mac)
		mac_format(fault->mac, mac);
	return json_new("{'ip':%s, 'reason':%s, 'message':%s, 'interface'?:%s, 'macAddress'?:%s}",
			ip_format(vip, ip), reason_names[fault->reason], fault->message,
			fault->interface, mac);
}

bool vip_faults_set(struct vip_faults *f, const struct ip *vip, const struct vip_fault *fault)
{
	json_object *item = item_new(vip, fault);
	json_object *old = table_set_n(&f->by_reason[fault->reason], vip, sizeof(*vip), item);
	bool differs = !json_object_equal(old, item);

	json_object_put(old);
	return differs;
}

bool vip_faults_clear(struct vip_faults *f, const struct ip *vip, enum vip_fault_reason reason)
{
	json_object *old = table_del_n(&f->by_reason[reason], vip, sizeof(*vip));

	if (!old)
		return false;
	json_object_put(old);
	return true;
}

const char *vip_faults_find_blocking(const struct vip_faults *f, const struct ip *vip)
{
	for (enum vip_fault_reason r = 0; r < VIP_FAULT_REASON_COUNT; r++) {
		json_object *item = table_find_n(&f->by_reason[r], vip, sizeof(*vip));

		if (item && r != VIP_FAULT_ADDRESS_CONFLICT)
			return kube_json_str(item, "message");
	}
	return NULL;
}

void vip_faults_report(const struct vip_faults *f, size_t max, json_object *health)
{
	size_t n = 0;

	json_set(health, "{'vipFaults':null, 'vipFaultsOmitted':null}");
	for (enum vip_fault_reason r = 0; r < VIP_FAULT_REASON_COUNT; r++)
		table_for_each (&f->by_reason[r], e)
			if (n++ < max)
				json_append(json_child(health, "vipFaults", "[]"), "%p",
					    json_object_get(e->value));
	if (n > max)
		json_set(health, "{'vipFaultsOmitted':%zu}", n - max);
}

void vip_faults_fini(struct vip_faults *f)
{
	for (enum vip_fault_reason r = 0; r < VIP_FAULT_REASON_COUNT; r++) {
		table_for_each (&f->by_reason[r], e)
			json_object_put(e->value);
		table_fini(&f->by_reason[r]);
	}
}
