/* Fuzzes the parser for kube-proxy's /metrics response. */
#include "metallb/xalloc.h"
#include "speaker/health/local.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	_cleanup_free_ char *text = xstrndup((const char *)data, len);

	if (kube_proxy_awaits_sync(text) && !strstr(text, "kubeproxy_"))
		abort();
	return 0;
}
