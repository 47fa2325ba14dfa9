"""Headless Chromium, through dashboard/test/browser.js."""

import contextlib
import json
import subprocess

from harness import SOURCE, run, wait_until

DASHBOARD = SOURCE / "dashboard"


def install_packages():
    """Asks the registry only if the installed packages are older than the lock file."""
    installed = DASHBOARD / "node_modules/.package-lock.json"
    wanted = DASHBOARD / "package-lock.json"
    if not installed.exists() or installed.stat().st_mtime < wanted.stat().st_mtime:
        run("npm", "ci", "--ignore-scripts", cwd=DASHBOARD)


class Page:
    def __init__(self, process):
        self.process = process

    def do(self, *command):
        self.process.stdin.write(json.dumps(command) + "\n")
        self.process.stdin.flush()
        answer = json.loads(self.process.stdout.readline())
        assert "error" not in answer, answer["error"]
        return answer["value"]

    def text(self, selector):
        """Returns the text of the first match with single spaces, or "" if there is none."""
        found = f"document.querySelector({json.dumps(selector)})"
        return " ".join(self.do("evaluate", f"{found}?.textContent ?? ''").split())

    def wait_for(self, selector, words, seconds=30):
        try:
            wait_until(lambda: words in self.text(selector), seconds, f"{words!r} in {selector}",
                       backs_off=False)
        except AssertionError:
            print(self.text("body"), self.do("errors"))
            raise

    def go(self, name):
        self.do("evaluate", f"location.hash = '{name.lower()}'")
        self.wait_for("nav [aria-current=page]", name)


@contextlib.contextmanager
def open_page():
    install_packages()
    with subprocess.Popen(["node", DASHBOARD / "test/browser.js"], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield Page(process)
