# SPDX-License-Identifier: Apache-2.0
"""A headless Chromium, driven by the DevTools protocol over a pipe."""

import base64
import itertools
import json
import os
import pathlib
import select
import shutil
import subprocess
import tempfile
import time


class Chromium:
    """A browser with one page. `errors` collects its console errors and warnings."""

    def __init__(self, width=1440, height=900, dark=False):
        self.profile = tempfile.mkdtemp(prefix="metallb-chromium-")
        to_read, self.write_end = os.pipe()
        self.read_end, to_write = os.pipe()
        argv = [
            "chromium", "--headless=new", *(["--no-sandbox"] if os.geteuid() == 0 else []),
            "--disable-gpu", "--hide-scrollbars", "--no-first-run",
            "--disable-background-networking", "--disable-component-update", "--disable-dev-shm-usage",
            "--no-proxy-server", f"--user-data-dir={self.profile}", "--remote-debugging-pipe", "about:blank",
        ]

        # Chromium reads commands from descriptor 3 and replies on 4.
        shell = f'exec 3<&{to_read} 4>&{to_write}; exec "$@"'
        self.process = subprocess.Popen(["bash", "-c", shell, "chromium", *argv], pass_fds=(to_read, to_write),
                                        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        os.close(to_read)
        os.close(to_write)
        self.ids, self.pending, self.errors, self.session = itertools.count(1), b"", [], None
        target = self.wait_page()
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")
        self.set_viewport(width, height, dark)

    def wait_page(self):
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            for target in self.call("Target.getTargets")["targetInfos"]:
                if target["type"] == "page":
                    return target["targetId"]
            time.sleep(0.1)
        raise TimeoutError("chromium has no page")

    def set_viewport(self, width, height, dark=False):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        scheme = {"name": "prefers-color-scheme", "value": "dark" if dark else "light"}
        self.call("Emulation.setEmulatedMedia", features=[scheme])

    def _message(self, timeout):
        while b"\0" not in self.pending:
            if not select.select([self.read_end], [], [], timeout)[0]:
                raise TimeoutError("chromium is not responding")
            part = os.read(self.read_end, 1 << 20)
            if not part:
                raise ConnectionError("chromium has exited")
            self.pending += part
        text, self.pending = self.pending.split(b"\0", 1)
        return json.loads(text)

    def _record_error(self, message):
        method, params = message.get("method"), message.get("params", {})
        if method == "Runtime.exceptionThrown":
            details = params["exceptionDetails"]
            self.errors.append(details.get("exception", {}).get("description") or details["text"])
        elif method == "Runtime.consoleAPICalled" and params["type"] in ("error", "warning", "assert"):
            self.errors.append(str(params["args"]))
        elif method == "Log.entryAdded" and params["entry"]["level"] in ("error", "warning"):
            self.errors.append(f"{params['entry']['text']} {params['entry'].get('url', '')}")

    def call(self, method, **params):
        number = next(self.ids)
        command = {"id": number, "method": method, "params": params}
        if self.session:
            command["sessionId"] = self.session
        os.write(self.write_end, json.dumps(command).encode() + b"\0")
        while True:
            message = self._message(60)
            if message.get("id") != number:
                self._record_error(message)
            elif "error" in message:
                raise RuntimeError(f"{method}: {message['error']}")
            else:
                return message["result"]

    def open(self, url):
        self.call("Page.navigate", url=url)

    def run(self, script):
        """Evaluates a JavaScript expression, awaiting promises."""
        result = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise RuntimeError(result["exceptionDetails"])
        return result["result"].get("value")

    def wait(self, script, timeout=30):
        """Waits until the expression is truthy and returns its value."""
        deadline = time.monotonic() + timeout
        while not (found := self.run(f"document.readyState === 'complete' && ({script})")):
            if time.monotonic() > deadline:
                raise TimeoutError(f"not true: {script}\n{self.run('document.body.innerText')}")
            time.sleep(0.02)
        return found

    def press(self, key):
        character = "\r" if key == "Enter" else key
        for kind in ("keyDown", "keyUp"):
            text = {"text": character} if len(character) == 1 and kind == "keyDown" else {}
            self.call("Input.dispatchKeyEvent", type=kind, key=key, **text)

    def screenshot(self, path):
        pathlib.Path(path).write_bytes(base64.b64decode(self.call("Page.captureScreenshot", format="png")["data"]))

    def close(self):
        self.process.terminate()
        self.process.wait()
        os.close(self.write_end)
        os.close(self.read_end)
        for _ in range(100):  # Chromium's child processes keep writing to the profile briefly after it exits
            shutil.rmtree(self.profile, ignore_errors=True)
            if not os.path.exists(self.profile):
                return
            time.sleep(0.05)
        raise TimeoutError(f"{self.profile} is still written to")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
