/* SPDX-License-Identifier: Apache-2.0 */
#include "operator/cli/vip/vip_manifest.h"

#include <string.h>

#include "metallb/xalloc.h"
#include "operator/ipam/control_plane.h"

#define CONFIG_FLAG      "--static-config=" VIP_DIRECTORY "/config.yaml"
#define IMAGE_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:@[]"

/* The static Pod as a printf format. The arguments are the VIPs, the image and the status port. */
static const char pod_format[] =
	"apiVersion: v1\n"
	"kind: Pod\n"
	"metadata:\n"
	"  name: metallb-vip\n"
	"  namespace: " CONTROL_PLANE_NAMESPACE "\n"
	"  labels:\n"
	"    component: metallb-vip\n"
	"  annotations:\n"
	"    " CONTROL_PLANE_ANNOTATION ": \"%s\"\n"
	"spec:\n"
	"  hostNetwork: true\n"
	"  priorityClassName: system-node-critical\n"
	"  priority: 2000001000\n"
	"  containers:\n"
	"    - name: speaker\n"
	"      image: \"%s\"\n"
	"      imagePullPolicy: IfNotPresent\n"
	"      command: [/speaker, " CONFIG_FLAG "]\n"
	"      env: # The API server's pod proxy reads the status from the pod IP.\n"
	"        - {name: METALLB_HOST, valueFrom: {fieldRef: {fieldPath: status.podIP}}}\n"
	"      ports:\n"
	"        - {name: status, containerPort: %u}\n"
	"      livenessProbe:\n"
	"        httpGet: {host: 127.0.0.1, port: status, path: /healthz}\n"
	"        timeoutSeconds: 5\n"
	"      resources:\n"
	"        requests: {cpu: 100m, memory: 16Mi}\n"
	"      securityContext:\n"
	"        runAsUser: 0\n"
	"        allowPrivilegeEscalation: false\n"
	"        readOnlyRootFilesystem: true\n"
	"        seccompProfile: {type: RuntimeDefault}\n"
	"        capabilities: {drop: [ALL], add: [NET_ADMIN, NET_RAW]}\n"
	"      volumeMounts:\n"
	"        - {name: config, mountPath: " VIP_DIRECTORY ", readOnly: true}\n"
	"  volumes:\n"
	"    - name: config\n"
	"      hostPath: {path: " VIP_DIRECTORY ", type: Directory}\n";

static const char systemd_unit[] =
	"[Unit]\n"
	"Description=metallb-c control plane VIP\n"
	"Wants=network-online.target\n"
	"After=network-online.target\n"
	"Before=kubelet.service\n"
	"StartLimitIntervalSec=0\n"
	"\n"
	"[Service]\n"
	"# The unpacked container image, which has the speaker's libraries.\n"
	"RootDirectory=/opt/metallb-vip\n"
	"MountAPIVFS=yes\n"
	"BindReadOnlyPaths=" VIP_DIRECTORY "\n"
	"ExecStart=/speaker " CONFIG_FLAG "\n"
	"Restart=always\n"
	"RestartSec=1\n"
	"CapabilityBoundingSet=CAP_NET_ADMIN CAP_NET_RAW\n"
	"NoNewPrivileges=yes\n"
	"ProtectSystem=strict\n"
	"OOMScoreAdjust=-997\n"
	"\n"
	"[Install]\n"
	"WantedBy=multi-user.target\n";

static bool check_path(const char *field, const char *path, struct err *err)
{
	if (!path || (strncmp(path, VIP_DIRECTORY "/", strlen(VIP_DIRECTORY "/")) == 0 &&
		      !strstr(path, "/../")))
		return true;
	return err_set(err, "%s \"%s\" is outside the mounted directory; put the file in %s", field,
		       path, VIP_DIRECTORY);
}

static bool check_paths(const struct static_config *cfg, struct err *err)
{
	const struct static_credentials *c = &cfg->credentials;

	return check_path("keyFile", cfg->key_file, err) &&
	       check_path("healthCheck.certFile", c->cert_file, err) &&
	       check_path("healthCheck.keyFile", c->key_file, err) &&
	       check_path("healthCheck.tokenFile", c->token_file, err) &&
	       check_path("healthCheck.caFile", c->ca_file, err);
}

bool vip_manifest_pod(const struct static_config *cfg, const char *image, struct buf *out,
		      struct err *err)
{
	_cleanup_(buf_fini) struct buf vips = {0};
	char text[IP_STR_MAX];

	if (!image || !*image)
		return err_set(err, "--image is required; the release's NOTES.md names the image");
	if (image[strspn(image, IMAGE_CHARACTERS)] || image[strlen(image) - 1] == ':')
		return err_set(err, "--image \"%s\" is not a valid image reference", image);
	if (!check_paths(cfg, err))
		return false;
	for (size_t i = 0; i < cfg->n_vips; i++)
		buf_printf(&vips, "%s%s", i ? "," : "", ip_format(&cfg->vips[i], text));
	buf_printf(out, pod_format, buf_str(&vips), image, (unsigned)cfg->port);
	return true;
}

bool vip_manifest_systemd(const struct static_config *cfg, struct buf *out, struct err *err)
{
	if (!check_paths(cfg, err))
		return false;
	buf_add_str(out, systemd_unit);
	return true;
}
