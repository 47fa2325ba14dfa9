"""pip installs the module into a virtual environment, from a wheel and from a git URL."""

import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

SOURCE = pathlib.Path(__file__).resolve().parents[2]
OFFLINE = ["--no-index", "--no-build-isolation", "--no-cache-dir"]
REPORT = """import cairn, importlib.metadata
print(importlib.metadata.version("cairn-fs"), cairn.__path__[0])"""


def run(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


def make_repository(top):
    shutil.copytree(SOURCE / "python", top / "python")
    for name in ("pyproject.toml", "LICENSE", "docs/operations/python.md"):
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(SOURCE / name, top / name)
    for words in (["init", "-q"], ["add", "."], ["commit", "-qm", "all"]):
        run("git", "-C", top, "-c", "user.name=test", "-c", "user.email=test@localhost", *words)


def main(root):
    make_repository(root / "cairn")
    run(sys.executable, "-m", "venv", "--system-site-packages", root / "env")
    pip = root / "env/bin/pip"
    run(pip, "wheel", *OFFLINE, "--wheel-dir", root, root / "cairn")
    release = re.search(r"cairn VERSION (\S+)", (SOURCE / "CMakeLists.txt").read_text())[1]
    for source in (next(root.glob("*.whl")), f"git+file://{root}/cairn"):
        run(pip, "install", *OFFLINE, source)
        version, place = run(root / "env/bin/python", "-I", "-c", REPORT).split()
        assert version == release and place.startswith(f"{root}/env/"), (version, place)
        assert pathlib.Path(place, "py.typed").exists()
        run(pip, "uninstall", "--yes", "cairn-fs")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        main(pathlib.Path(directory))
