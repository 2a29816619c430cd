#include "speaker/owner/fsm.h"

#include "metallb/xalloc.h"

#define OTHERWISE 0

/* clang-format off */
static const struct vip_row rows[] = {
	{SITUATION_UNCLAIMED,      FACT_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_UNCLAIMED,      FACT_OWNER_DOWN | FACT_PEER_PROXYING,
	                                                      VIP_BACKUP,  MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      FACT_CHOSEN | FACT_STARTING,
	                                                      VIP_BACKUP},
	{SITUATION_UNCLAIMED,      FACT_CHOSEN,               VIP_ELECTED},
	{SITUATION_UNCLAIMED,      FACT_CHOSEN_SILENT,        VIP_BACKUP},
	{SITUATION_UNCLAIMED,      FACT_CHOSEN_RESTARTING | FACT_BEST_PROXY | FACT_VERIFIED,
	                                                      VIP_PROXY,   MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      FACT_CHOSEN_RESTARTING | FACT_PEER_PROXYING,
	                                                      VIP_BACKUP,  MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      FACT_CHOSEN_RESTARTING | FACT_OVERDUE | FACT_VERIFIED,
	                                                      VIP_PROXY,   MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      FACT_OVERDUE,              VIP_ELECTED, MOVE_UNCLAIMED},
	{SITUATION_UNCLAIMED,      FACT_PROXYING,             VIP_PROXY,   MOVE_OWNER_RESTARTING},
	{SITUATION_UNCLAIMED,      OTHERWISE,                 VIP_BACKUP},

	{SITUATION_PEER_OWNS,      FACT_CHOSEN | FACT_MAY_MOVE | FACT_CURRENT,
	                                                      VIP_ELECTED},
	{SITUATION_PEER_OWNS,      FACT_MAY_MOVE | FACT_OWNER_OFF_NETWORK,
	                                                      VIP_ELECTED, MOVE_OWNER_OFF_NETWORK},
	{SITUATION_PEER_OWNS,      OTHERWISE,                 VIP_BACKUP,  MOVE_SUPERSEDED},

	{SITUATION_PEER_RELEASING, FACT_SUCCESSOR,            VIP_ELECTED},
	{SITUATION_PEER_RELEASING, OTHERWISE,                 VIP_BACKUP},

	{SITUATION_PROBING,        FACT_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_PROBING,        FACT_CHOSEN,               VIP_ELECTED},
	{SITUATION_PROBING,        FACT_MAY_MOVE,             VIP_BACKUP},
	{SITUATION_PROBING,        OTHERWISE,                 VIP_ELECTED},

	{SITUATION_OWNER,          FACT_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_OWNER,          FACT_CHOSEN,               VIP_OWNER},
	{SITUATION_OWNER,          FACT_MAY_MOVE,             VIP_RELEASING},
	{SITUATION_OWNER,          OTHERWISE,                 VIP_OWNER},

	{SITUATION_RELEASING,      FACT_NO_CANDIDATE,         VIP_BACKUP},
	{SITUATION_RELEASING,      FACT_CHOSEN,               VIP_OWNER},
	{SITUATION_RELEASING,      FACT_OVERDUE,              VIP_BACKUP,  MOVE_RELEASE_TIMEOUT},
	{SITUATION_RELEASING,      OTHERWISE,                 VIP_RELEASING},

	{SITUATION_ELECTED,        FACT_IN_USE | FACT_YIELDS, VIP_CONFLICT},
	{SITUATION_ELECTED,        FACT_VERIFIED,             VIP_OWNER},
	{SITUATION_ELECTED,        FACT_YIELDS,               VIP_PROBING},
	{SITUATION_ELECTED,        OTHERWISE,                 VIP_OWNER},
};
/* clang-format on */

const struct vip_row *vip_row_find(enum vip_situation situation, unsigned facts)
{
	const struct vip_row *row = rows;

	while (row->situation != situation || row->guard & ~facts)
		row++;
	return row;
}

const struct vip_row *vip_row_at(size_t i)
{
	return i < ARRAY_SIZE(rows) ? &rows[i] : NULL;
}

const char *vip_state_name(enum vip_state state)
{
	static const char *const names[VIP_STATE_COUNT] = {
		[VIP_BACKUP] = "Backup", [VIP_PROBING] = "Probing",     [VIP_CONFLICT] = "Conflict",
		[VIP_OWNER] = "Owner",   [VIP_RELEASING] = "Releasing", [VIP_PROXY] = "Proxy",
	};

	return names[state];
}
