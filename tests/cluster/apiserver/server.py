"""The HTTP API: discovery and resource verbs."""

import asyncio
import json
import re
import time

import yaml
from aiohttp import web

from . import patches, tables
from .defaults import fill
from .store import StatusError

PATH = re.compile(
    r"/(?:api|apis/(?P<group>[^/]+))/(?P<version>[^/]+)(?:/namespaces/(?P<namespace>[^/]+))?"
    r"/(?P<plural>[^/]+)(?:/(?P<name>[^/]+)(?:/(?P<sub>[^/]+))?)?"
)
VERSION = {"major": "1", "minor": "32", "gitVersion": "v1.32.0", "platform": "linux/amd64"}
VERBS = ["create", "delete", "get", "list", "patch", "update", "watch"]
TOKEN_SECONDS = 3600
# An empty OpenAPI 2 document in protobuf, which kubectl up to 1.26 needs for validation.
OPENAPI_2 = b"\x0a\x032.0\x12\x0e\x0a\x04Kube\x12\x06v1.32."


class Selector:
    """Tests objects against a request's label and field selectors. Supports =, !=, "in" and existence checks."""

    def __init__(self, query):
        terms = [("labels", term) for term in re.split(r",(?![^(]*\))", query.get("labelSelector", "")) if term]
        terms += [("fields", term) for term in query.get("fieldSelector", "").split(",") if term]
        self._terms = [(where, *re.fullmatch(r"(!?[^=! ]+)(==|=|!=| in )?(.*)", term).groups()) for where, term in terms]

    def __call__(self, obj):
        return all(self._matches(obj, *term) for term in self._terms)

    @staticmethod
    def _matches(obj, where, key, operator, desired):
        if where == "fields":
            value = obj
            for part in key.split("."):
                value = (value or {}).get(part)
        else:
            value = (obj["metadata"].get("labels") or {}).get(key.lstrip("!"))
        if operator == " in ":
            return value in desired.strip("()").split(",")
        if operator is None:
            return (value is None) == key.startswith("!")
        return ((value or "") == desired) == (operator != "!=")


class Server:
    """The fake API server's HTTP front end. handle() serves every request and converts StatusError to a response."""

    def __init__(self, store):
        self.store = store

    def application(self):
        app = web.Application(client_max_size=1 << 24)
        app.router.add_route("*", "/{path:.*}", self.handle)
        return app

    async def handle(self, request):
        try:
            match = PATH.fullmatch(request.path)
            if match is None:
                return self._document(request)
            resource = self.store.resources.get((match["group"] or "", match["version"], match["plural"]))
            if resource is None:
                raise StatusError(404, "NotFound", "the server could not find the requested resource")
            return await self._verb(request, resource, match["namespace"] or "", match["name"], match["sub"])
        except StatusError as error:
            status = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure"}
            status.update(code=error.code, reason=error.reason, message=str(error))
            return web.json_response(status, status=error.code)

    # Discovery.

    def _document(self, request):
        path = request.path.strip("/")
        if path in ("readyz", "healthz", "livez"):
            return web.Response(text="ok")
        if path == "version":
            return web.json_response(VERSION)
        if path == "openapi/v2":
            kind = "application/com.github.proto-openapi.spec.v2.v1.0+protobuf"
            return web.Response(body=OPENAPI_2, headers={"Content-Type": kind})
        if path == "api":
            return web.json_response({"kind": "APIVersions", "versions": ["v1"]})
        if path == "apis":
            return web.json_response(self._groups())
        versions = {("apis/" if r.group else "api/") + r.api_version: r.api_version for r in self.store.resources.values()}
        if path == "openapi/v3":
            return web.json_response({"paths": {key: {"serverRelativeURL": f"/openapi/v3/{key}"} for key in versions}})
        if path.removeprefix("openapi/v3/") not in versions:
            raise StatusError(404, "NotFound", "the server could not find the requested resource")
        version = versions[path.removeprefix("openapi/v3/")]
        resources = [r for r in self.store.resources.values() if r.api_version == version]
        return web.json_response(self._openapi(resources) if path.startswith("openapi") else self._listing(version, resources))

    def _groups(self):
        groups = {}
        for resource in self.store.resources.values():
            if resource.group:
                versions = groups.setdefault(resource.group, [])
                entry = {"groupVersion": resource.api_version, "version": resource.version}
                if entry not in versions:
                    versions.append(entry)
        found = [{"name": name, "versions": items, "preferredVersion": items[-1]} for name, items in groups.items()]
        return {"kind": "APIGroupList", "apiVersion": "v1", "groups": found}

    @staticmethod
    def _listing(version, resources):
        entries = [
            {
                "name": resource.plural,
                "singularName": resource.kind.lower(),
                "namespaced": resource.namespaced,
                "kind": resource.kind,
                "verbs": VERBS,
                "shortNames": list(resource.short),
            }
            for resource in resources
        ]
        return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": entries}

    @staticmethod
    def _openapi(resources):
        """Advertises server-side field validation, so that kubectl 1.27 and later skip client-side validation."""
        paths = {
            f"/{resource.plural}": {
                "patch": {
                    "parameters": [{"name": "fieldValidation", "in": "query"}],
                    "requestBody": {"content": {"application/merge-patch+json": {}}},
                    "x-kubernetes-group-version-kind": {
                        "group": resource.group,
                        "version": resource.version,
                        "kind": resource.kind,
                    },
                }
            }
            for resource in resources
        }
        return {"openapi": "3.0.0", "info": {"title": "Kubernetes", "version": VERSION["gitVersion"]}, "paths": paths}

    # Verbs.

    async def _verb(self, request, resource, namespace, name, sub):
        if request.method == "GET" and not name:
            if request.query.get("watch") in ("true", "1"):
                return await self._watch(request, resource, namespace)
            return self._list(request, resource, namespace)
        body = self._body(await request.read())
        if sub == "token" and request.method == "POST":
            return web.json_response(self._token(namespace, name), status=201)
        if sub not in (None, "status"):
            raise StatusError(404, "NotFound", f"the demonstration's API server has no {resource.plural}/{sub}")
        code = 200
        if request.method == "GET":
            found = self.store.get(resource, namespace, name)
        elif request.method == "POST":
            code, found = 201, self._create(resource, namespace, body)
        elif request.method == "PUT":
            found = self.store.change(resource, namespace, name, lambda _: body, sub == "status")
        elif request.method == "PATCH":
            code, found = self._patch(request.content_type, resource, namespace, name, sub, body)
        elif request.method == "DELETE" and name:
            found = self.store.delete(resource, namespace, name, body)
        else:
            raise StatusError(405, "MethodNotAllowed", "the server does not allow this method on the requested resource")
        return web.json_response(self._table(request, resource, [found]) or self._with_version(resource, found), status=code)

    @staticmethod
    def _body(data):
        if not data.strip():
            return {}
        return json.loads(data) if data.lstrip()[:1] in b"{[" else yaml.safe_load(data)

    def _create(self, resource, namespace, body):
        return self.store.create(resource, namespace, fill(resource, body))

    def _patch(self, content_type, resource, namespace, name, sub, body):
        if "apply" in content_type and not self.store.find(resource, namespace, name):
            return 201, self._create(resource, namespace, body)
        merged = patches.BY_TYPE[content_type]
        return 200, self.store.change(resource, namespace, name, lambda old: merged(old, body), sub == "status")

    @staticmethod
    def _token(namespace, name):
        """Returns a dummy token. Tokens are never verified."""
        expires = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + TOKEN_SECONDS))
        status = {"token": f"{namespace}.{name}.{expires}", "expirationTimestamp": expires}
        return {"kind": "TokenRequest", "apiVersion": "authentication.k8s.io/v1", "metadata": {}, "status": status}

    @staticmethod
    def _with_version(resource, obj):
        """Returns the object with the requested apiVersion."""
        return {**obj, "apiVersion": resource.api_version}

    def _table(self, request, resource, objects):
        """Returns a Table if the client requested one, else None."""
        desired = "as=Table" in request.headers.get("Accept", "")
        return tables.table(resource, objects, self.store.version) if desired else None

    def _list(self, request, resource, namespace):
        selector = Selector(request.query)
        found = [self._with_version(resource, obj) for obj in self.store.list(resource, namespace or None) if selector(obj)]
        listed = {
            "kind": resource.kind + "List",
            "apiVersion": resource.api_version,
            "metadata": {"resourceVersion": str(self.store.version)},
            "items": found,
        }
        return web.json_response(self._table(request, resource, found) or listed)

    async def _watch(self, request, resource, namespace):
        selector = Selector(request.query)
        queue = self.store.watch(resource, int(request.query.get("resourceVersion") or self.store.version))
        response = web.StreamResponse(headers={"Content-Type": "application/json"})
        deadline = time.monotonic() + int(request.query.get("timeoutSeconds", 1800))
        try:
            await response.prepare(request)
            while (left := deadline - time.monotonic()) > 0:
                event = await asyncio.wait_for(queue.get(), left)
                if namespace not in ("", event.obj["metadata"].get("namespace")):
                    continue
                if kind := self._event_type(selector, event):
                    body = self._table(request, resource, [event.obj]) or self._with_version(resource, event.obj)
                    await response.write(json.dumps({"type": kind, "object": body}).encode() + b"\n")
        except asyncio.TimeoutError:
            pass  # timeoutSeconds has elapsed
        finally:
            self.store.unwatch(resource, queue)
        return response

    @staticmethod
    def _event_type(selector, event):
        """Returns the event type as seen through a selector, or None if the event is filtered out."""
        before, now = bool(event.old and selector(event.old)), event.type != "DELETED" and selector(event.obj)
        if before and now:
            return "MODIFIED"
        return "ADDED" if now else "DELETED" if before else None
